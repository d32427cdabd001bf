/** Reads recorded flows from files or a broker, together with the known pods and Services. */
import { type Command, Option } from 'commander'
import { badArgument, Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { isCaptureGap } from '#flows/capture-gaps'
import { emptyDirectory } from '#flows/directory'
import { coverageFinding } from '#flows/export-coverage'
import { flowsFileReader } from '#flows/file/read-flows-file'
import { createHubbleJoin } from '#flows/join-hubble-events'
import type { ObservedFlow } from '#flows/observed-flow'
import { listDirectory } from '#sources/list-directory'
import { readChunks } from '#sources/read-chunks'
import { kindOfPath } from '#sources/read-text'
import type { Io } from '../io'
import { asText, repeatableOption } from '../options'
import type { FlowScope, FlowSource } from './broker-flows'
import { findSavedRecord } from './find-saved-record'

export type FlowSourceFlags = {
  readonly flows?: readonly string[]
  readonly broker?: string
  readonly tokenFile?: string
  readonly since?: string
  readonly until?: string
}

export function addFlowSourceOptions(
  command: Command,
  brokerHelp = 'Read flows from this broker; without a URL, find the broker in your cluster',
  sinceHelp = 'With --broker: start time, or an age such as 24h',
): Command {
  return command
    .hook('preAction', (_, action) => refuseTwoSources(action))
    .addOption(
      new Option(
        '--flows <file>',
        'Flows as JSON or JSON Lines from the broker or hubble observe, or - (stdin); may repeat',
      ).argParser(repeatableOption(asText)),
    )
    .addOption(new Option('--broker <url>', brokerHelp).env('PORTOLAN_BROKER'))
    .option('--token-file <file>', 'File with the token for the broker (or PORTOLAN_TOKEN)')
    .option('--since <time>', sinceHelp)
    .option('--until <time>', 'With --broker: only flows first seen before this time')
}

/** Rejects `--flows` with an explicit `--broker`. PORTOLAN_BROKER in the environment is not a conflict. */
function refuseTwoSources(command: Command): void {
  if (command.getOptionValue('flows') === undefined) return
  const written = (name: string): boolean => command.getOptionValueSource(name) === 'cli'
  const request = written('broker') ? '--broker' : written('tokenFile') ? '--token-file' : undefined
  if (request === undefined) return
  throw badArgument(`--flows and ${request} cannot be combined; remove one of them`)
}

export async function openFlowSource(
  io: Io,
  flags: FlowSourceFlags,
  wanted: FlowScope & { readonly objects: readonly string[] },
): Promise<FlowSource> {
  const { flows: files, broker } = flags
  if (files !== undefined) {
    refuseBoth(flags, wanted.objects)
    const saved = findSavedRecord(files)
    if (saved !== undefined) {
      const { openSavedRecord } = await import('./saved-record')
      return openSavedRecord(saved, wanted, (take) => readFiles(io, files, {}, take))
    }
    return { directory: emptyDirectory, read: (take) => readFiles(io, files, wanted, take) }
  }
  if (broker === undefined) {
    throw badArgument('--flows FILE or --broker URL is required')
  }
  // Import lazily, because loading the API schemas takes longer than most commands run.
  const { openBrokerFlows } = await import('./broker-flows')
  return openBrokerFlows(io, { ...flags, broker }, wanted)
}

function refuseBoth({ flows = [], since, until }: FlowSourceFlags, objects: readonly string[]): void {
  if (since !== undefined || until !== undefined) {
    throw badArgument('--since and --until require --broker and cannot be combined with --flows')
  }
  const times = [...flows, ...objects].filter((path) => path === '-').length
  if (times < 2) return
  throw badArgument('standard input (-) can be read only once; use a file for the other input')
}

const maxFlowCharacters = 64e6

async function readFiles(
  io: Io,
  paths: readonly string[],
  { namespace, gapsSince }: FlowScope,
  take: (flows: readonly ObservedFlow[]) => void,
): Promise<readonly Finding[]> {
  const findings: Finding[] = []
  // Each node has its own export, so the events of one connection can be in several files.
  const join = createHubbleJoin()
  // Only a review asks for the gaps, and of other namespaces it needs only the calls to names.
  const isReview = gapsSince !== undefined
  for (const { file, isListed } of await listFlowFiles(paths)) {
    const reader = flowsFileReader(file, join, isReview ? namespace : undefined)
    const joinedBefore = join.flowCount()
    let count = 0
    let isBlank = true
    for await (const chunk of readChunks(file, { stdin: io.stdin, say: (sentence) => io.err(`${sentence}\n`) })) {
      const flows = reader.add(chunk)
      count += flows.length
      if (reader.backlog() > maxFlowCharacters) {
        throw new Failure(
          'input.too-large',
          `${file} has more than ${maxFlowCharacters / 1e6} MB without a complete JSON object; use one flow per line`,
        )
      }
      isBlank &&= chunk.trim() === ''
      take(flows)
    }
    const found = reader.end()
    // The current file of an export is empty just after its rotation.
    if (isListed && isBlank) continue
    refuseForeign(file, { count: count + join.flowCount() - joinedBefore + reader.unwanted(), isBlank, found })
    findings.push(...found)
  }
  take(join.take())
  return isReview ? [...findings, coverageFinding(join.meter)] : findings
}

/** Hubble rotates `events.log` to `events-TIME.log`, which sorts before it, and can compress that. */
const flowFileName = /(?:^|\/)[^./][^/]*\.(?:log|jsonl?|ndjson)(?:\.\d+)?(?:\.gz)?$/i

async function listFlowFiles(paths: readonly string[]): Promise<readonly { file: string; isListed: boolean }[]> {
  const all = []
  for (const path of paths) {
    const listing = path !== '-' && (await kindOfPath(path)) === 'folder' ? await listDirectory(path) : undefined
    const files = listing && [...listing.files, ...listing.ignored].filter((file) => flowFileName.test(file)).sort()
    if (files?.length === 0)
      throw new Failure(
        'input.unreadable',
        `${path} has no file that ends in .log, .json, .jsonl or .ndjson; specify a file`,
      )
    all.push(...(files ?? [path]).map((file) => ({ file, isListed: files !== undefined })))
  }
  return all
}

type FileFacts = { readonly count: number; readonly isBlank: boolean; readonly found: readonly Finding[] }

/** Rejects a file with no usable row, which is probably the wrong file. An empty list is valid. */
function refuseForeign(file: string, { count, isBlank, found }: FileFacts): void {
  const name = file === '-' ? 'standard input' : file
  const remedy =
    'use the output of portolan flows -o json, of the broker’s API, of hubble observe -o json, or of logcli -o jsonl'
  if (isBlank) throw new Failure('input.unreadable', `${name} is empty; ${remedy}`)
  // A report of lost events is a gap in the record, and no sign of a wrong file.
  const first = found.find((finding) => finding.severity !== 'info' && !isCaptureGap(finding))
  if (count > 0 || first === undefined) return
  throw new Failure(
    'input.unreadable',
    `${name} contains no flows: line ${first.origin?.line}: ${first.message}; ${remedy}`,
  )
}
