/** The sixth invariant: the printed `kubectl` commands cut no wanted connection, if they are run from top to bottom. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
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
  // To enforce at once is an alternative to the trial that is printed above it.
  const [watching = '', enforcing] = out.split('Or enforce now:')
  const [fixes = ''] = watching.split(/^Apply /m)
  for (const text of enforcing === undefined ? [watching] : [watching, fixes + enforcing]) {
    let applied = session.applied
    for (const command of commandsIn(text)) {
      applied = await runCommand(session, applied, command)
      const allows = evaluatorOf(platform, applied)
      refute(
        'printed-command-cuts',
        command,
        wanted.find((one) => !allows(one)),
      )
    }
  }
}

function commandsIn(text: string): string[] {
  const lines = text.match(/(?:portolan policy trial|kubectl (?:apply|delete)) .*/g) ?? []
  return lines.flatMap((line) => line.split(' && ')).filter((command) => command.includes('kubectl '))
}

const keyOf = ({ kind, metadata }: Policy): string => `${kind.toLowerCase()} ${metadata.namespace}/${metadata.name}`

/** Returns the policies of the cluster after a command. */
async function runCommand(session: Session, applied: readonly Policy[], command: string): Promise<readonly Policy[]> {
  const [kubectl = [], trial] = command.split(' | ').map(wordsOf).reverse()
  if (kubectl.includes('--dry-run=server')) return applied
  const valuesOf = (flag: string): string[] => kubectl.filter((_, at) => kubectl[at - 1] === flag)
  const [[namespace], [selector]] = [valuesOf('-n'), valuesOf('-l')]
  if (kubectl[1] === 'delete') {
    const isDeleted = (policy: Policy): boolean =>
      selector === undefined
        ? keyOf(policy) === `${kubectl[2]} ${namespace}/${kubectl.at(-1)}`
        : hasLabel(policy, selector) && (namespace ?? policy.metadata.namespace) === policy.metadata.namespace
    return applied.filter((policy) => !isDeleted(policy))
  }
  const texts = trial
    ? [(await session.run(...trial.slice(1), '--from', './objects.json')).out]
    : valuesOf('-f').flatMap((path) => readManifests(path, kubectl.includes('-R')))
  const added = parsePolicies(texts).filter(
    (policy) => policy.kind.endsWith('Policy') && (selector === undefined || hasLabel(policy, selector)),
  )
  return [...new Map([...applied, ...added].map((policy) => [keyOf(policy), policy])).values()]
}

function wordsOf(command: string): string[] {
  return (command.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''))
}

function readManifests(path: string, recursive: boolean): string[] {
  const [, prefix] = /^(.*)\*\.yaml$/.exec(path) ?? []
  if (prefix !== undefined)
    return readdirSync(dirname(path))
      .map((name) => join(dirname(path), name))
      .flatMap((file) => (file.startsWith(join(prefix)) ? readManifests(file, false) : []))
  const files = statSync(path).isDirectory()
    ? readdirSync(path, { recursive, encoding: 'utf8' }).map((name) => join(path, name))
    : [path]
  return files.filter((file) => file.endsWith('.yaml')).map((file) => readFileSync(file, 'utf8'))
}

/** `selector` is `KEY`, `!KEY` or `KEY in (A,B)`. */
function hasLabel({ metadata: { labels = {} } }: Policy, selector: string): boolean {
  const [, negation, key, values] = /^(!?)(\S+)(?: in \((.*)\))?$/.exec(selector)
  return values === undefined ? key in labels === (negation === '') : values.split(',').includes(labels[key])
}
