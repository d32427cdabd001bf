/** `portolan maps diff`: compares a node's real BPF maps with the state expected from the objects. */

import type { Command } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { defaultFixOf, type Finding, type FindingTable, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { pluralize } from '#base/text'
import { requireNode } from '#diagnosis/context/targets/require-node'
import type { FindingWithRelated } from '#diagnosis/service/group-by-cause'
import { mapsDiffFindings } from '#network/cilium/diff/findings'
import { mapsFindings } from '#network/cilium/maps/findings'
import type { DumpFile } from '#network/cilium/maps/parse/parse-dump'
import type { Cluster } from '#objects/model/cluster'
import { mapPartPrefix } from '#objects/model/node-snapshot'
import { type MapsDiffReport, queryMapsDiff } from '#query/node/cilium-maps'
import { listDirectory } from '#sources/list-directory'
import { kindOfPath, readText } from '#sources/read-text'
import { type ProblemStyle, printProblems } from '../check/print-problem'
import type { CommandContext, ExitCode } from '../command'
import { readClusterInput } from '../input/read-inputs'
import { addNodeStateOptions, type NodeFlags, readOneNode } from '../input/read-nodes'
import { type Io, terminalStyle } from '../io'
import { asText, repeatableOption } from '../options'
import { isDataFormat, outputOption, printData } from '../output'
import { printFindings } from '../print-findings'
import { warnOfDetectedVersion } from './cilium-version-option'
import { addMapsInputOptions, type MapsInputOptions, nodeNameOfOptions } from './maps-options'

type DiffOptions = MapsInputOptions &
  NodeFlags & {
    readonly dump?: readonly string[]
    readonly output: 'text' | 'wide' | 'json' | 'yaml' | 'mermaid'
  }

const tables: readonly FindingTable[] = [mapsDiffFindings, mapsFindings]

export function addMapsDiff(maps: Command, { io, end }: CommandContext): void {
  const command = maps.command('diff').description('Compare a node’s map dumps with the expected maps')
  addNodeStateOptions(addMapsInputOptions(command))
    .option(
      '--dump <path>',
      'A sysdump directory, or output of bpftool map dump or a cilium-dbg list command (text or JSON); may repeat',
      repeatableOption(asText),
    )
    .addOption(outputOption(['wide']))
    .action(async () => {
      // Commander assigns options shared with `maps` to the parent, wherever they appear.
      end(await runDiff(io, command.optsWithGlobals<DiffOptions>()))
    })
}

async function runDiff(io: Io, options: DiffOptions): Promise<ExitCode> {
  if (options.output === 'mermaid') throw badArgument('maps diff has no Mermaid output; use -o text or -o json')
  const node = nodeNameOfOptions(options)
  const { context } = await readClusterInput(io, options, { command: 'maps diff' })
  requireNode(context.cluster, node)
  warnOfDetectedVersion(io, context)
  const { dump } = options
  const dumps =
    dump === undefined ? await readNodeMaps(io, options, node) : await readDumps(io, { dump, node }, context.cluster)
  const report = queryMapsDiff(context, { node, devices: options.device, dumps }, dump ?? [`node ${node}`])
  printFindings(io, report.findings)
  io.out(
    isDataFormat(options.output)
      ? printData(report.result, options.output)
      : printText(report, { ...terminalStyle(io), isWide: options.output === 'wide' }),
  )
  return report.status === 'ok' ? 0 : 1
}

async function readNodeMaps(io: Io, flags: NodeFlags, node: string): Promise<readonly DumpFile[]> {
  const snapshot = (await readOneNode(io, flags, node, { maps: true }))?.snapshots.get(node)?.()
  if (snapshot === undefined) throw badArgument('--dump PATH or --broker URL is required')
  const maps = Object.entries(snapshot.parts).filter(([name]) => name.startsWith(mapPartPrefix))
  if (maps.length > 0) return maps.map(([name, text]) => ({ file: `${node}/${name}`, text }))
  throw new Failure(
    'cluster.unread',
    `the maps of node ${node} cannot be read: ${snapshot.errors.maps ?? 'it has no pinned Cilium maps'}`,
  )
}

async function readDumps(
  io: Io,
  { dump, node }: { readonly dump: readonly string[]; readonly node: string },
  cluster: Cluster,
): Promise<readonly DumpFile[]> {
  const files: DumpFile[] = []
  for (const path of dump) {
    const isDirectory = (await kindOfPath(path)) === 'folder'
    const listed = isDirectory ? await listDirectory(path) : { files: [path], ignored: [] }
    for (const file of [...listed.files, ...listed.ignored].sort()) {
      if (isDirectory && !isOfNode(file, node, cluster)) continue
      const text = await readDump(io, file, isDirectory)
      if (text !== undefined) files.push({ file, text, isPart: isDirectory })
    }
  }
  return files
}

/** A sysdump has one directory per node, named after that node's Cilium pod. */
function isOfNode(file: string, node: string, { pods }: Cluster): boolean {
  const directory = /cilium-bugtool-(cilium-[a-z0-9]+)/.exec(file)?.[1]
  const pod = [...pods.values()].find(({ meta }) => meta.name === directory)
  return pod?.nodeName === undefined || pod.nodeName === node
}

/** Skips unreadable files in a directory, because a sysdump also contains binary files. */
async function readDump(io: Io, file: string, isDirectory: boolean): Promise<string | undefined> {
  try {
    return await readText(file, { stdin: io.stdin, say: (sentence) => io.err(`${sentence}\n`) })
  } catch (error) {
    if (isDirectory && error instanceof Failure) return undefined
    throw error
  }
}

function printText({ result: findings, compared, isPartial }: MapsDiffReport, style: ProblemStyle): string {
  const differences = findings.filter(({ severity }) => severity !== 'info').length
  const result = differences === 0 ? 'no differences' : pluralize(differences, 'difference')
  const summary = `Compared ${pluralize(compared, 'map')}${isPartial ? ' in part' : ''}: ${result}\n`
  return summary + printProblems(groupByCause(findings), style)
}

/** Groups the differences by object and map, because each such group has one cause. */
function groupByCause(findings: readonly Finding[]): readonly FindingWithRelated[] {
  const keyOf = ({ object, origin, severity }: Finding, index: number): string =>
    object === undefined ? String(index) : `${severity} ${printRef(object)} ${origin?.file}`
  const groups = groupBy(
    findings.map((finding, index) => ({ finding, key: keyOf(finding, index) })),
    ({ key }) => key,
  )
  return [...groups.values()].map(([{ finding }, ...others]) => {
    const { meaning } = tables.find((table) => finding.code in table)?.[finding.code] ?? {}
    const hint = finding.hint ?? defaultFixOf(tables, finding.code) ?? 'dump the maps again'
    const cause = meaning && `${meaning.charAt(0).toLowerCase()}${meaning.slice(1, -1)}`
    const related = others.map((other) => ({ ...other.finding, hint, evidence: [] }))
    return { ...finding, hint, evidence: cause ? [cause] : [], related }
  })
}
