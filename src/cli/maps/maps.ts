/** `portolan maps`: prints the BPF maps that Cilium would program on a node for these objects. */

import type { Command } from 'commander'
import { loadMaps } from '#agent/kernel/cilium-maps'
import { badArgument } from '#base/failure'
import { printIp } from '#base/ip'
import { printPrefix } from '#base/prefix'
import { pluralize } from '#base/text'
import type { MapType } from '#enforce/bpf/assembler/map-shape'
import type { DumpedMap } from '#network/cilium/maps/dump/dumped-map'
import { explainedRows, explainMap, printMapsDiagram } from '#network/cilium/maps/dump/explain-maps'
import { mapJson, mapRawJson, printColumns, printMapRaw, printMapText } from '#network/cilium/maps/dump/print-maps'
import type { NodeMaps } from '#network/cilium/maps/node-maps'
import { queryMaps } from '#query/node/cilium-maps'
import type { CommandContext } from '../command'
import { readClusterInput } from '../input/read-inputs'
import { requireDirectory } from '../input/require-directory'
import { type Io, wrapProse } from '../io'
import { isDataFormat, outputOption, printData } from '../output'
import { printFindings } from '../print-findings'
import { warnOfDetectedVersion } from './cilium-version-option'
import { addMapsDiff } from './maps-diff'
import { addMapsInputOptions, type MapsInputOptions, nodeNameOfOptions } from './maps-options'

type MapsOptions = MapsInputOptions & {
  readonly explain?: boolean
  readonly raw?: boolean
  readonly load?: string
  readonly output: 'text' | 'json' | 'yaml' | 'mermaid'
}

export function addMaps(program: Command, context: CommandContext): void {
  const { io, end } = context
  const command = program
    .command('maps')
    .description('Print a node’s expected Cilium BPF maps, or check real ones')
    .argument('[MAP]', 'Map name or prefix (lxc, ipcache, policy, lb4, egress), or routes')
  addMapsInputOptions(command)
    .option('--explain', 'Show the object, field and writer behind each entry')
    .option('--raw', 'Print keys and values as bytes')
    .option('--load <dir>', 'Create the maps in this bpffs directory and read them back (needs root)')
    .addOption(outputOption(['wide', 'mermaid']))
    .action(async (name: string | undefined, options: MapsOptions) => {
      await runMaps(io, name, options)
      end(0)
    })
  addMapsDiff(command, context)
}

async function runMaps(io: Io, name: string | undefined, options: MapsOptions): Promise<void> {
  checkMapsOptions(options)
  const node = nodeNameOfOptions(options)
  const { context } = await readClusterInput(io, options, { command: 'maps' })
  const { maps, findings, select } = queryMaps(context, { node, devices: options.device })
  warnOfDetectedVersion(io, context)
  printFindings(io, findings)
  if (name === 'routes') {
    io.out(isDataFormat(options.output) ? printData(routesJson(maps), options.output) : printRoutes(maps))
    return
  }
  const chosen = select(name)
  if (options.load !== undefined) {
    requireDirectory(options.load, '--load')
    io.out(printLoaded(loadMaps(options.load, chosen)))
  } else io.out(printMaps(io, chosen, { ...options, hasHeads: name === undefined || chosen.length > 1, maps }))
}

function checkMapsOptions({ explain, raw, load, output }: MapsOptions): void {
  const clash = (one: string, other: string): never => {
    throw badArgument(`${one} and ${other} select different outputs; use only one`)
  }
  if (explain === true && raw === true) clash('--explain', '--raw')
  if (output === 'mermaid' && raw === true) clash('--raw', '-o mermaid')
  if (load !== undefined && (explain === true || raw === true || output !== 'text')) {
    clash('--load', explain === true ? '--explain' : raw === true ? '--raw' : `-o ${output}`)
  }
}

type PrintOptions = MapsOptions & { readonly hasHeads: boolean; readonly maps: NodeMaps }

function printMaps(io: Io, chosen: readonly DumpedMap[], options: PrintOptions): string {
  if (options.output === 'mermaid') return printMapsDiagram(chosen)
  if (isDataFormat(options.output)) return printData(jsonOf(chosen, options), options.output)
  // Only the indented explanations wrap: entries keep the format of cilium-dbg.
  const explain = (map: DumpedMap): string => explainMap(map).replaceAll(/^ .*/gm, (line) => wrapProse(io, line))
  const print = options.raw === true ? printMapRaw : options.explain === true ? explain : printMapText
  if (!options.hasHeads) return chosen.map(print).join('')
  const filled = chosen.filter(({ rows }) => rows.length > 0)
  const empty = chosen.filter(({ rows }) => rows.length === 0)
  const sections = filled.map((map) => `${headOf(map)}\n${print(map)}`)
  const routes = chosen.some(({ layout }) => layout.name === 'cilium_lxc')
    ? [`# routes: to pods of every node\n${printRoutes(options.maps)}`]
    : []
  const rest =
    empty.length === 0
      ? []
      : [
          `# empty\n${printColumns(empty.map(({ layout }) => [layout.name, kinds[layout.type], `${layout.keySize} → ${layout.valueSize} B`, `at most ${layout.maxEntries}`, layout.by === 'datapath' ? `filled by traffic: ${layout.holds}` : layout.holds]))}`,
        ]
  return [...sections, ...routes, ...rest].join('\n')
}

/** bpftool's names for the map types. */
const kinds: Readonly<Record<MapType, string>> = {
  hash: 'hash',
  array: 'array',
  programArray: 'prog_array',
  perCpuHash: 'percpu_hash',
  perCpuArray: 'percpu_array',
  lruHash: 'lru_hash',
  lruPerCpuHash: 'lru_percpu_hash',
  prefixTrie: 'lpm_trie',
  arrayOfMaps: 'array_of_maps',
  hashOfMaps: 'hash_of_maps',
  ringBuffer: 'ringbuf',
}

function headOf({ layout, rows }: DumpedMap): string {
  const { name, holds, type, keySize, valueSize, maxEntries, command } = layout
  const shape = `${kinds[type]}, ${keySize} → ${valueSize} B, ${pluralize(rows.length, 'entry', 'entries')} of at most ${maxEntries}`
  return `# ${name}: ${holds} (${shape}${command === undefined ? '' : `; ${command}`})`
}

function jsonOf(chosen: readonly DumpedMap[], { explain, raw, hasHeads }: PrintOptions): unknown {
  if (explain === true) return chosen.flatMap(explainedRows)
  const print = raw === true ? mapRawJson : mapJson
  const [first] = chosen
  if (!hasHeads && first !== undefined) return print(first)
  return Object.fromEntries(chosen.map((map) => [map.layout.name, print(map)]))
}

function routesJson({ routes }: NodeMaps): unknown {
  return routes.map(({ destination, via, device }) => ({
    destination: printPrefix(destination),
    ...(via !== undefined && { via: printIp(via) }),
    ...(device !== undefined && { device }),
  }))
}

/** Prints routes in the format of `ip route`. */
function printRoutes({ routes }: NodeMaps): string {
  if (routes.length === 0) return 'Cilium adds no routes: the underlying network routes between nodes.\n'
  return routes
    .map(({ destination, via, device }) =>
      [
        printPrefix(destination),
        via === undefined ? '' : ` via ${printIp(via)}`,
        device === undefined ? '' : ` dev ${device}`,
        '\n',
      ].join(''),
    )
    .join('')
}

function printLoaded(loaded: ReturnType<typeof loadMaps>): string {
  const lines = loaded.map(({ path, rows }) => [path, `${pluralize(rows, 'entry', 'entries')} written and read back`])
  return printColumns(lines)
}
