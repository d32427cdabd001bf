/** The files depend only on the decisions: every order of the same ones gives identical policies, and an undo needs no flows. */

import type { Random } from '../random/random'
import { forbidsDefaultDeny, isLookup } from './patterns'
import { type Choice, type Item, isNamedBy } from './review-output'
import { type Session, Violation } from './session'
import { existsOn } from './world'
import { printFlows } from './world-flows'

type Words = readonly string[]

/** A decision that is taken before the others, and undone after them. */
type Detour = { readonly take: Words; readonly undo: Words }

const ownEffects = /^(?:allow-(?:connections|addresses|internet|range|name)|block-(?:connections|declared))$/
const maxDecisions = 5

export async function checkOrders(session: Session, random: Random): Promise<void> {
  const decisions = pickDecisions(session, random)
  if (decisions.length === 0) return
  const all = decisions.flatMap(({ args }) => args)
  const expected = await policiesAfter(session, [all])
  if (expected === undefined && forbidsDefaultDeny(session.log.at(-3))) return
  if (expected === undefined) throw new Violation('listed-choice-refused', all.join(' '))
  // A denial takes a rule out of a handwritten policy only if the connection passes at that time.
  const isCompared = (text: string | undefined): boolean =>
    text === undefined || text.includes('managed-by: portolan') || !all.includes('--deny')
  const compare = async (kind: string, commands: readonly (Words | (() => void))[]): Promise<void> => {
    const found = await policiesAfter(session, commands)
    if (found === undefined && isAboutEmptyNamespace(session, session.log.at(-3))) return
    if (found === undefined) throw new Violation(`${kind}-refused`, session.log.at(-3) ?? '')
    const name = [...expected.keys(), ...found.keys()].find(
      (one) => isCompared(expected.get(one)) && expected.get(one) !== found.get(one),
    )
    if (name !== undefined)
      throw new Violation(kind, `${name}\n${printDifference(expected.get(name), found.get(name))}`)
  }
  const single = decisions.map(({ args }) => args)
  await compare('order-changes-files', single)
  await compare('order-changes-files', single.toReversed())
  for (const { take, undo } of await detoursOf(session, random, all)) {
    await compare('undo-changes-files', [take, all, undo])
    await compare('undo-changes-files', [all, take, undo])
    await compare('undo-needs-flows', [all, take, () => forgetCalls(session, decisions), undo])
  }
  const allowed = decisions.filter(({ verb, effect }) => verb === 'allow' && effect.kind === 'allow-connections')
  const { args: [, id] = [], isSingle } = random.pickFrom(allowed) ?? {}
  if (id === undefined) return
  const others = single.filter((args) => args[1] !== id).flat()
  await compare('wait-changes-files', [
    ['--ask', id, ...others],
    ['--allow', id],
  ])
  const former = session.files().flatMap(({ text }) => text.split('\n'))
  const deleteDenial = (): void =>
    session.editDecisions((text) =>
      /^namespace /m.test(text) ? text.replaceAll(/^deny .*/gm, (line) => (former.includes(line) ? line : '')) : text,
    )
  if (isSingle) await compare('denial-changes-files', [['--deny', id], deleteDenial, all])
}

/** As the manual says, a review does not edit the directory of a namespace that has neither a workload nor flows. */
function isAboutEmptyNamespace({ world, day }: Session, refusal = ''): boolean {
  const namespace = /does not edit \S+\/policies\/([^/]+)\//.exec(refusal)?.[1]
  return namespace !== undefined && !world.workloads.some((one) => one.namespace === namespace && existsOn(one, day))
}

/** Picks a choice for each of some connections that have no rule yet. A repair is left out, because it writes no default deny. */
function pickDecisions({ review, world }: Session, random: Random): (Choice & { item: Item; isSingle: boolean })[] {
  const items = review.items
    .filter(({ code, section }) => code === 'connection-denied' && section !== 'blocked')
    // Cilium has one rule for ambient mode's probes and for the nodes, so their decisions can contradict each other.
    .filter(({ title }) => world.platform !== 'cilium' || !title.startsWith('169.254.7.127'))
  return random.some(items, maxDecisions).flatMap((item) => {
    const choices = item.choices.filter((one) => ownEffects.test(one.effect.kind) && !canChangeClients(item, one))
    const choice = random.pickFrom([...choices, ...choices.filter(({ verb }) => verb === 'allow')])
    return choice
      ? { ...choice, item, isSingle: item.connections.length === 1 && item.connections[0].id === choice.args[1] }
      : []
  })
}

/** True for a choice that keeps its id while workloads join or leave its item. In another order, it is another decision. */
function canChangeClients({ title }: Item, { effect }: Choice): boolean {
  return /^\d+ workloads → /.test(title) && (title.includes('→ cluster DNS') || effect.kind === 'allow-internet')
}

/** Returns a group, a pattern and a baseline that the review takes both before and after the decisions. */
async function detoursOf(session: Session, random: Random, decisions: Words): Promise<Detour[]> {
  const { namespace, selector, labels } = random.pickFrom(
    session.world.workloads.filter((one) => one.namespace !== 'kube-system'),
  )
  const pods = `${namespace}/${random.pickFrom(['*', ...Object.entries({ ...selector, ...labels }).map((label) => label.join('='))])}`
  const pattern = random.pick([`${namespace}/* -> ${namespace}/*:*`, `${pods} -> internet:443`, `*/* -> ${pods}:*`])
  const { groups = [], allowed } = session.review.summary.patterns
  const baseline = session.review.items.find(({ code }) => code === 'baseline-offered')?.id
  const detours = [
    // A group replaces the narrower ones.
    ...(groups.length === 0 ? [{ take: ['--group', pods], undo: ['--remove', pods] }] : []),
    ...(allowed.length === 0 ? [{ take: ['--allow', pattern], undo: ['--remove', pattern] }] : []),
    ...(baseline === undefined ? [] : [{ take: ['--allow', baseline], undo: ['--remove', baseline] }]),
  ]
  const possible: Detour[] = []
  for (const detour of detours)
    if (
      (await policiesAfter(session, [decisions, detour.take])) &&
      (await policiesAfter(session, [detour.take, decisions]))
    )
      possible.push(detour)
  return possible
}

/** Takes the flows of the decided connections out of the record, as happens between two runs of a monthly task. */
function forgetCalls(session: Session, decisions: readonly { item: Item }[]): void {
  const listed = decisions.flatMap(({ item }) => item.connections)
  const kept = session.attempts.filter((attempt) => isLookup(attempt) || !listed.some((one) => isNamedBy(one, attempt)))
  session.log.push('# The flows of the decided connections leave the record.')
  if (kept.length > 0) session.write('flows.jsonl', printFlows(kept))
}

/** Returns the text of each policy after these commands, or undefined if one is refused. It then restores the session. */
async function policiesAfter(
  session: Session,
  commands: readonly (Words | (() => void))[],
): Promise<Map<string, string> | undefined> {
  let policies: Map<string, string> | undefined
  const flows = session.read('flows.jsonl')
  await session.undoAfter(async () => {
    for (const command of commands) {
      const refusal =
        typeof command === 'function' ? command() : await session.decide(...withStatedIds(session, command))
      if (refusal) return void session.log.push(`# ${refusal.trim()}`, '')
    }
    // After a line was deleted by hand, the copy in an untouched namespace is an item.
    const stale = session.review.items.find(({ code }) => code === 'decisions-uncopied')
    if (stale !== undefined) await session.decide('--allow', stale.id)
    policies = new Map(
      session.files().flatMap(({ name, text }) => (name.endsWith('.yaml') ? [[name, withoutAcceptances(text)]] : [])),
    )
  })
  session.write('flows.jsonl', flows)
  return policies
}

/** `--remove PATTERN` also deletes the lines inside it, so only the id of a stated line undoes it. */
function withStatedIds({ review }: Session, words: Words): Words {
  const idOf = (word: string): string | undefined =>
    review.summary.patterns.allowed.find(({ pattern }) => pattern === word.replace(/^\*\/\* /, '* '))?.id
  return words.map((word, at) => (words[at - 1] === '--remove' ? (idOf(word) ?? word) : word))
}

function printDifference(expected = '', found = ''): string {
  const [old, next] = [expected, found].map((text) => text.split('\n'))
  const only = (sign: string, own: string[], other: string[]): string[] =>
    own.filter((line) => !other.includes(line)).map((line) => `${sign} ${line}`)
  return [...only('-', old, next), ...only('+', next, old)].join('\n') || `${expected}--- became\n${found}`
}

/**
 * Leaves only the denials, waits and guarantees in the copy of the decisions. An acceptance stores a warning that the user has seen,
 * which depends on the rules of that time. Patterns and groups are copied only beside other lines.
 */
function withoutAcceptances(text: string): string {
  return text
    .replace(/^ {6}(?:accept|allow|group) .*\n/gm, '')
    .replace(/^ +portolan\.dev\/decisions: \|\n(?! {6})/m, '')
}
