/** The sixth invariant: the printed `kubectl` commands cut no wanted connection, if they are run from top to bottom. */
import { readFileSync } from 'node:fs'
import { parsePolicies } from '../support/plain-network-policy'
import { isGivenUp, recordedConnections } from './check-claims'
import { evaluatorOf, type Policy } from './evaluator'
import { refute, type Session } from './session'

/** The cluster of the session stays as it is. */
export async function runPrintedCommands(session: Session): Promise<void> {
  const { out } = await session.run('policy', 'review', './policies', '-A', ...session.inputs, '-o', 'wide')
  const { platform } = session.world
  const [allowedNow, allowedByFiles] = [evaluatorOf(platform, session.applied), session.access()]
  const wanted = recordedConnections(session).filter(
    (one) => allowedNow(one) && allowedByFiles(one) && !isGivenUp(session, one),
  )
  if (await refusesDeletedRule(session, out)) return
  const hasWrittenPolicies = session.applied.some((policy) => hasLabel(policy, 'app.kubernetes.io/managed-by'))
  // To enforce at once is an alternative to the trial that is printed above it.
  const [watching = '', enforcing] = out.split('Or enforce now:')
  const [fixes = ''] = watching.split(/^Apply /m)
  for (const text of enforcing === undefined ? [watching] : [watching, fixes + enforcing]) {
    let applied = session.applied
    for (const command of commandsIn(text)) {
      const states = await runCommand(session, applied, command)
      // A rule can move between two applied policies, and only both together have it then.
      for (const state of hasWrittenPolicies ? states.slice(-1) : states) {
        const allows = evaluatorOf(platform, state)
        refute(
          'printed-command-cuts',
          command,
          wanted.find((one) => !allows(one)),
        )
      }
      applied = states.at(-1) ?? applied
    }
  }
}

/** After a pull request has deleted the rule of a line, the review warns, and `policy print` gives kubectl nothing. */
async function refusesDeletedRule(session: Session, review: string): Promise<boolean> {
  const hasPullRequest = session.log.some((line) => line.startsWith('# Pull request'))
  if (!hasPullRequest || !/do\s+not\s+follow\s+its\s+lines/.test(review)) return false
  const { code, err } = await session.run('policy', 'print', './policies')
  return code === 1 && err.includes('policy compile')
}

function commandsIn(text: string): string[] {
  const lines = text.match(/(?:portolan policy (?:print|trial)|kubectl (?:apply|delete)) .*/g) ?? []
  return lines.flatMap((line) => line.split(' && ')).filter((command) => command.includes('kubectl '))
}

const keyOf = ({ kind, metadata }: Policy): string => `${kind.toLowerCase()} ${metadata.namespace}/${metadata.name}`

/** Returns the policies of the cluster after each object that a command applies. */
async function runCommand(
  session: Session,
  applied: readonly Policy[],
  command: string,
): Promise<(readonly Policy[])[]> {
  const [kubectl = [], portolan] = command.split(' | ').map(wordsOf).reverse()
  if (kubectl.includes('--dry-run=server')) return []
  const valuesOf = (flag: string): string[] => kubectl.filter((_, at) => kubectl[at - 1] === flag)
  const [[namespace], [selector]] = [valuesOf('-n'), valuesOf('-l')]
  if (kubectl[1] === 'delete') {
    const isDeleted = (policy: Policy): boolean =>
      selector === undefined
        ? keyOf(policy) === `${kubectl[2]} ${namespace}/${kubectl.at(-1)}`
        : hasLabel(policy, selector) && (namespace ?? policy.metadata.namespace) === policy.metadata.namespace
    return [applied.filter((policy) => !isDeleted(policy))]
  }
  const texts = portolan
    ? [await printStream(session, portolan)]
    : valuesOf('-f').map((path) => readFileSync(path, 'utf8'))
  const added = parsePolicies(texts).filter(
    (policy) => policy.kind.endsWith('Policy') && (selector === undefined || hasLabel(policy, selector)),
  )
  if (added.length === 0) throw new Error(`kubectl gets no object from: ${command}`)
  return added.map((_, at) => [
    ...new Map([...applied, ...added.slice(0, at + 1)].map((policy) => [keyOf(policy), policy])).values(),
  ])
}

/** Only a trial reads the cluster. */
async function printStream(session: Session, [, ...words]: readonly string[]): Promise<string> {
  const isTrial = words.includes('trial') || words.includes('--trial')
  return (await session.run(...words, ...(isTrial ? ['--from', './objects.json'] : []))).out
}

function wordsOf(command: string): string[] {
  return (command.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''))
}

/** `selector` is `KEY`, `!KEY` or `KEY in (A,B)`. */
function hasLabel({ metadata: { labels = {} } }: Policy, selector: string): boolean {
  const [, negation, key, values] = /^(!?)(\S+)(?: in \((.*)\))?$/.exec(selector)
  return values === undefined ? key in labels === (negation === '') : values.split(',').includes(labels[key])
}
