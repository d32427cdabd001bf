/** The sixth invariant: no state on the way of the printed commands cuts a wanted connection, or opens a forbidden one. */
import { parsePolicies } from '../support/plain-network-policy'
import { isGivenUp, recordedConnections } from './check-claims'
import { isClusterDefault } from './close-cluster'
import { evaluatorOf, type Policy } from './evaluator'
import { refute, type Session, Violation } from './session'
import { objectsOf, printObjects } from './world-objects'

/** The cluster of the session stays as it is. */
export async function runPrintedCommands(session: Session): Promise<void> {
  const { out } = await session.run('policy', 'review', './policies', '-A', ...session.inputs, '-o', 'wide')
  const { platform } = session.world
  const [allowedNow, allowedByFiles] = [evaluatorOf(platform, session.applied), session.access()]
  const wanted = recordedConnections(session).filter(
    (one) => allowedNow(one) && allowedByFiles(one) && !isGivenUp(session, one),
  )
  const forbidden = session.probes.filter((one) => !allowedNow(one) && !allowedByFiles(one))
  if (await refusesDeletedRule(session, out)) return
  // To enforce at once is an alternative to the trial that is printed above it.
  const [watching = '', enforcing] = out.split('Or enforce now:')
  const [fixes = ''] = watching.split(/^Apply /m)
  for (const text of enforcing === undefined ? [watching] : [watching, fixes + enforcing]) {
    let applied = session.applied
    for (const command of commandsIn(text)) {
      const states = await runCommand(session, applied, command)
      const [before, after] = [applied, states.at(-1) ?? applied].map((state) => evaluatorOf(platform, state))
      // An applied policy that the files lack can stay, and a deleted one can open its pods.
      const closed = command.includes('policy apply') ? forbidden.filter((one) => !before(one) && !after(one)) : []
      for (const state of states) {
        const allows = evaluatorOf(platform, state)
        refute(
          'printed-command-cuts',
          command,
          wanted.find((one) => !allows(one)),
        )
        refute('printed-command-opens', command, closed.find(allows))
      }
      applied = states.at(-1) ?? applied
    }
  }
}

/** After a pull request has deleted the rule of a line, the review warns, and no command deploys the files. */
async function refusesDeletedRule(session: Session, review: string): Promise<boolean> {
  const hasPullRequest = session.log.some((line) => line.startsWith('# Pull request'))
  if (!hasPullRequest || !/do\s+not\s+follow\s+its\s+lines/.test(review)) return false
  const { code, err } = await session.run('policy', 'print', './policies')
  return code === 1 && err.includes('policy compile')
}

function commandsIn(text: string): string[] {
  const lines = text.match(/(?:portolan policy (?:apply|trial)|kubectl delete) .*/g) ?? []
  return lines.flatMap((line) => line.split(' && ')).filter((command) => /kubectl |policy apply /.test(command))
}

const keyOf = ({ kind, metadata }: Policy): string => `${kind.toLowerCase()} ${metadata.namespace}/${metadata.name}`

/** Returns the policies of the cluster after each object that a command writes. */
async function runCommand(
  session: Session,
  applied: readonly Policy[],
  command: string,
): Promise<(readonly Policy[])[]> {
  const [kubectl = [], portolan] = command.split(' | ').map(wordsOf).reverse()
  if (kubectl[0] === 'portolan') return replayApply(session, applied, kubectl.slice(1))
  const valuesOf = (flag: string): string[] => kubectl.filter((_, at) => kubectl[at - 1] === flag)
  const [[namespace], [selector]] = [valuesOf('-n'), valuesOf('-l')]
  if (kubectl[1] === 'delete') {
    const isDeleted = (policy: Policy): boolean =>
      selector === undefined
        ? keyOf(policy) === `${kubectl[2]} ${namespace}/${kubectl.at(-1)}`
        : hasLabel(policy, selector) && (namespace ?? policy.metadata.namespace) === policy.metadata.namespace
    return [applied.filter((policy) => !isDeleted(policy))]
  }
  const added = parsePolicies([(await session.run(...portolan.slice(1), '--from', './objects.json')).out])
  if (added.length === 0) throw new Error(`kubectl gets no object from: ${command}`)
  return added.map((_, at) => [
    ...new Map([...applied, ...added.slice(0, at + 1)].map((policy) => [keyOf(policy), policy])).values(),
  ])
}

/** Plans `policy apply` for an export with these policies, and makes its writes. A plugin can take those of a step in any order. */
async function replayApply(
  session: Session,
  applied: readonly Policy[],
  words: readonly string[],
): Promise<(readonly Policy[])[]> {
  const { world, day, hasDenyRules } = session
  session.write('applying.json', printObjects([...objectsOf(world, day, hasDenyRules), ...applied]))
  const { code, out, err } = await session.run(
    ...words,
    '--adopt',
    '--dry-run',
    '--from',
    './applying.json',
    '-o',
    'json',
  )
  const { steps, refusals } = JSON.parse(out || '{}')
  // These refusals depend on the policies, write nothing, and name the way forward.
  if (refusals?.some(({ kind }) => kind === 'crossed' || kind === 'deletion-drops-egress')) return []
  // The user has deleted the line `namespace *`, and the apply asks for the permission to delete its policy.
  const isOpening = !session.closesNewNamespaces && !words.includes('--open')
  if (isOpening && refusals?.some(({ kind, namespaces }) => kind === 'default-deny' && namespaces.join() === '*'))
    return replayApply(session, applied, [...words, '--open', '*'])
  // A doubt of the check is the status, and stops no write.
  if (code > 1 && code !== 3) throw new Violation('printed-command-fails', `${words.join(' ')}: ${err}`)
  const nameOf = ({ kind, metadata: { namespace, name } }: Policy): string =>
    `${kind} ${namespace ? `${namespace}/` : ''}${name}`
  const statesOf = (start: readonly Policy[], writes): (readonly Policy[])[] => {
    const policies = new Map(start.map((policy) => [nameOf(policy), policy]))
    return writes.map(({ policy, object }) => {
      if (object === undefined) policies.delete(policy.replace(/\.\S+ /, ' '))
      else policies.set(nameOf(object), object)
      return [...policies.values()]
    })
  }
  const states: (readonly Policy[])[] = []
  for (const { writes } of steps) {
    const start = states.at(-1) ?? applied
    states.push(...statesOf(start, writes.toReversed()).slice(0, -1), ...statesOf(start, writes))
  }
  const isOpened = applied.some(isClusterDefault) && states.some((state) => !state.some(isClusterDefault))
  if (isOpened && !words.includes('--open')) throw new Violation('opened-without-permission', words.join(' '))
  return states
}

function wordsOf(command: string): string[] {
  return (command.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''))
}

/** `selector` is `KEY`, `!KEY` or `KEY in (A,B)`. */
function hasLabel({ metadata: { labels = {} } }: Policy, selector: string): boolean {
  const [, negation, key, values] = /^(!?)(\S+)(?: in \((.*)\))?$/.exec(selector)
  return values === undefined ? key in labels === (negation === '') : values.split(',').includes(labels[key])
}
