/** `portolan collect`: writes the objects and the state of the nodes to one archive. */

import { hostname } from 'node:os'
import { type Command, Option } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { escapeControlCharacters, pluralize } from '#base/text'
import { selectsLiveCluster } from '#cli/input/read-inputs-objects'
import type { NodeEvidence } from '#diagnosis/context/node-evidence'
import { requireNode } from '#diagnosis/context/targets/require-node'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { writeArchive } from '#sources/collect-archive'
import { objectSourceAt, readCluster } from '#sources/read-from'
import { redactObjects } from '#sources/redact/redact-objects'
import type { CommandContext, ExitCode } from '../command'
import { commandKinds } from '../input/read-inputs-kinds'
import {
  findCluster,
  noObjectsFailure,
  type ObjectFlags,
  rejectFilesWithClusterFlags,
} from '../input/read-inputs-objects'
import { type NodeFlags, readNodeEvidence } from '../input/read-nodes'
import type { Io } from '../io'
import { addObjectOptions, asText, repeatableOption } from '../options'
import { printFindings } from '../print-findings'

type CollectFlags = ObjectFlags &
  NodeFlags & {
    readonly local?: boolean
    readonly node?: readonly string[]
    readonly since?: string
    readonly bpffs: string
  }

export function addCollect(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('collect')
    .description('Save the objects and node state to an archive for --from')
    .argument('<FILE>', 'Archive to write, such as cluster.tar.gz')
    .addOption(new Option('--broker <url>', 'Read every node through this broker').env('PORTOLAN_BROKER'))
    .option('--token-file <file>', 'File with the token for the broker (or PORTOLAN_TOKEN)')
    .option('--local', 'Read this machine instead; run as root on the node')
    .option(
      '--node <name>',
      'Read only this node; may repeat. With --local: its name (default: the host name)',
      repeatableOption(asText),
    )
    .option('--since <time>', 'With --broker: include failed connections since this time or age (default: 15m)')
    .option('--bpffs <dir>', 'With --local: the BPF filesystem with Cilium’s maps', '/sys/fs/bpf')
  addObjectOptions(command).action(async (file: string, flags: CollectFlags) => {
    if (flags.local ? command.getOptionValueSource('broker') === 'cli' : flags.broker === undefined)
      throw badArgument('specify either --broker URL or --local')
    if (flags.local && (flags.node?.length ?? 0) > 1) throw badArgument('--local reads one node; specify one --node')
    end(await runCollect(io, file, flags))
  })
}

async function runCollect(io: Io, file: string, flags: CollectFlags): Promise<ExitCode> {
  const read = await readRawObjects(io, flags)
  if (read === undefined && !flags.local) throw noObjectsFailure()
  if (read === undefined)
    io.err(
      'warning: no kubeconfig found, so the archive has no objects; pass them with a second --from when you read it\n',
    )
  const names = flags.node ?? (flags.local ? [hostname().toLowerCase()] : [...(read?.cluster.nodes.keys() ?? [])])
  if (read !== undefined) for (const name of names) requireNode(read.cluster, name)
  const evidence = flags.local
    ? await readLocal(names[0] ?? '', flags.bpffs)
    : await readNodeEvidence(io, flags, names, () => ({ maps: true, failures: { since: flags.since } }))
  const { snapshots = new Map<string, never>(), gaps = [], failures } = evidence ?? {}
  const objects = read?.objects ?? []
  const objectGaps = [...(read?.cluster.gaps.values() ?? [])].filter(({ reason }) => reason === 'unreadable')
  await writeArchive(file, { snapshots, gaps, failures, objectGaps, serverVersion: read?.serverVersion }, objects)
  const problems = [
    ...gaps.map(({ node, reason }) => `node ${node} was not read: ${reason}`),
    ...[...snapshots].flatMap(([node, open]) =>
      Object.entries(open().errors).map(([part, error]) => `${part} of node ${node} was not read: ${error}`),
    ),
  ]
  for (const problem of problems) io.err(`warning: ${escapeControlCharacters(problem)}\n`)
  io.out(
    `Wrote ${pluralize(objects.length, 'object')} and the state of ${pluralize(snapshots.size, 'node')} to ${file}. Read it with portolan check --from ${file}\n`,
  )
  return problems.length + objectGaps.length === 0 ? 0 : 3
}

async function readLocal(node: string, bpffs: string): Promise<NodeEvidence> {
  if (process.platform !== 'linux')
    throw new Failure('kernel.unsupported', '--local needs Linux; run it on the node, or use --broker')
  const { collectSnapshot } = await import('#agent/kernel/node-state/collect-snapshot')
  const { loadNative } = await import('#agent/kernel/native')
  const snapshot = await collectSnapshot({ node, bpffs, native: loadNative }, { maps: true })
  return { snapshots: new Map([[node, () => snapshot]]), gaps: [] }
}

type RawObjects = {
  readonly cluster: Cluster
  readonly objects: readonly RawRecord[]
  readonly serverVersion?: string | undefined
}

async function readRawObjects(io: Io, flags: CollectFlags): Promise<RawObjects | undefined> {
  rejectFilesWithClusterFlags(flags)
  const options = { stdin: io.stdin, say: (text: string): void => io.err(`${text}\n`) }
  // Key by object, because a paginated list that has to restart returns some objects twice.
  const objects = new Map<string, RawObject>()
  const each = (object: RawObject): void => {
    const { namespace, name } = (object.value.metadata ?? {}) as RawRecord
    objects.set(`${object.apiVersion} ${object.kind} ${namespace} ${name}`, object)
  }
  if (flags.from !== undefined) {
    const sources = flags.from.map(
      (path): ReturnType<typeof objectSourceAt> =>
        async (progress) => {
          const text = await objectSourceAt(path, options)(progress)
          text.value.forEach(each)
          return text
        },
    )
    return { cluster: (await readCluster(sources, options)).value, objects: redactObjects([...objects.values()]) }
  }
  const chosen = await findCluster(flags)
  const { broker, tokenFile } = flags
  if (broker !== undefined && !flags.local && !selectsLiveCluster(flags)) {
    const { readBrokerObjects } = await import('../input/broker-objects')
    const read = await readBrokerObjects({ broker, ...(tokenFile && { tokenFile }) }, chosen !== undefined)
    if (read) return { cluster: read.value, objects: redactObjects(read.objects), serverVersion: read.serverVersion }
  }
  if (chosen === undefined) return undefined
  const { readLiveCluster } = await import('#sources/cluster/read-cluster')
  const kinds = [
    ...new Set(
      [commandKinds.check, commandKinds.path, commandKinds.explain].flatMap(({ needed, helpful }) => [
        ...needed,
        ...helpful,
      ]),
    ),
  ]
  const { cluster, unread, serverVersion } = await readLiveCluster(
    chosen,
    { kinds, wantsVersion: true, each },
    { ...options, environment: process.env },
  )
  printFindings(
    io,
    unread.map(({ finding }) => finding),
  )
  return { cluster, objects: redactObjects([...objects.values()]), serverVersion }
}
