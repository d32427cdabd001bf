/** Prints a path for a terminal: the verdict, the steps on each node and the resulting state. */
import { type ObjectRef, type Origin, printOrigin, printRef } from '#base/finding'
import {
  colorize,
  fitToTerminal,
  printLabeledField,
  type TerminalStyle,
  type TextColor,
  wrapText,
} from '#base/terminal'
import { escapeControlCharacters, printLines } from '#base/text'
import type {
  HeaderChange,
  OneWayPath,
  PacketPath,
  PathLocation,
  PathPacket,
  PathStep,
  StateTableEntry,
} from '#objects/model/path'
import type { Reason, VerdictKind } from '#objects/model/trace'
import { printShare } from './print-trace'

export type PathPrintOptions = TerminalStyle & {
  /** For example `business/a → business/svc/server:80`. */
  readonly title: string
  readonly notes: readonly string[]
  /** Prints every step with its map lookups and rules, and the conntrack state. */
  readonly isWide: boolean
}

export function printPath(trace: PacketPath, style: PathPrintOptions): string {
  const { request, reply } = trace
  const parts = [
    printLeg(request, style.title, style),
    ...(reply === undefined ? [] : [printLeg(reply, 'reply', style)]),
    printLines(printLabeledField(style, label('Note'), style.notes)),
    style.isWide ? printState(trace, style) : 'Use -o wide for every step, rule, map lookup and conntrack entry.\n',
  ]
  return parts.filter((part) => part !== '').join('\n')
}

function printLeg(leg: OneWayPath, title: string, style: PathPrintOptions): string {
  const { verdict, drop, steps } = leg
  const [first, ...rest] = verdict.because
  const shown = new Set(steps.filter((_, index) => style.isWide || isKeyStep(steps, index)))
  const node = steps.at(-1)?.at.node
  const where = verdict.kind === 'allowed' || node === undefined ? '' : `at ${node}, step ${shown.size}: `
  const code = drop === undefined ? '' : `${drop.number} ${drop.name}: `
  const head = printLines([
    ...printLabeledField(style, label(verdict.kind.toUpperCase()), [title], tones[verdict.kind]),
    ...printLabeledField(style, label(verdict.kind === 'allowed' ? 'Result' : 'Cause'), [
      `${where}${code}${reasonText(first)}`,
      ...rest.map(reasonText),
    ]),
    ...verdict.because.flatMap(({ rule, code }) =>
      rule === undefined
        ? []
        : `${label(code === 'trace.nearest-allow' ? 'Closest' : 'Rule')}${escapeControlCharacters(rule)}`,
    ),
    ...printLabeledField(
      style,
      label('Packet'),
      steps.slice(0, 1).map(({ packet }) => packetText(packet)),
    ),
  ])
  return `${head}${printTargets(leg)}${printSteps(steps, shown, style)}`
}

function label(text: string): string {
  return text.padEnd(9)
}

const tones: Readonly<Record<VerdictKind, TextColor>> = {
  allowed: 'good',
  denied: 'bad',
  dropped: 'bad',
  rejected: 'bad',
  unknown: 'unsure',
}

function reasonText({ sentence, object, origin }: Reason): string {
  const place = placeText({ object, origin })
  return place === '' ? sentence : `${sentence} [${place}]`
}

type Place = {
  readonly object?: ObjectRef | undefined
  readonly path?: string | undefined
  readonly origin?: Origin | undefined
}

/** Prints a location such as `Service business/server spec.clusterIPs[0], world.yaml:97`. */
function placeText({ object, path, origin }: Place): string {
  const what = [object === undefined ? '' : printRef(object), path ?? ''].filter((part) => part !== '').join(' ')
  return [what, origin === undefined ? '' : printOrigin(origin)].filter((part) => part !== '').join(', ')
}

/** Lists all possible backends, and marks the one that the steps follow. */
function printTargets({ targets, steps }: OneWayPath): string {
  if (targets.length < 2) return ''
  const passed = new Set(steps.map(({ packet }) => packet.destination))
  const followed = targets.find(({ address }) => passed.has(address))
  const width = Math.max(...targets.map(({ address }) => address.length))
  return targets
    .map((target, index) => {
      const mark = target === followed ? '  followed here' : ''
      return `${label(index === 0 ? 'Backends' : '')}${target.address.padEnd(width)}  ${printShare(target.share).padStart(6)}${mark}\n`
    })
    .join('')
}

/** The short form keeps the steps that decide the verdict, change the packet, or leave the node. */
function isKeyStep(steps: readonly PathStep[], index: number): boolean {
  const [last, step, next] = [steps[index - 1], steps[index], steps[index + 1]]
  if (step === undefined || next === undefined) return true
  const isRouting = step.at.hook === 'routing' || (next.at.node !== step.at.node && step.at.hook !== 'POSTROUTING')
  return isRouting || step.policy !== undefined || !isSamePacket(last?.packet, step.packet)
}

/** Prints the shown steps, grouped by node and numbered consecutively. */
function printSteps(steps: readonly PathStep[], shown: ReadonlySet<PathStep>, style: PathPrintOptions): string {
  const lines: string[] = []
  let count = 0
  for (const [index, step] of steps.entries()) {
    const last = steps[index - 1]
    const isNewNode = last === undefined || last.at.node !== step.at.node
    if (isNewNode)
      lines.push('', colorize(style, 'head', escapeControlCharacters(step.at.node ?? 'outside the cluster')))
    if (!shown.has(step)) continue
    const isChanged = !isSamePacket(last?.packet, step.packet)
    if (style.isWide && (isNewNode || placeLine(last.at) !== placeLine(step.at))) {
      lines.push(colorize(style, 'faint', fitToTerminal(style, `  ${escapeControlCharacters(placeLine(step.at))}`)))
    }
    const share =
      step.share === undefined || step.share === last?.share ? '' : ` (${printShare(step.share)} of connections)`
    const number = `${String(++count).padStart(style.isWide ? 7 : 4)}  `
    const details = [
      ...(style.isWide ? detailLines(step, style, number.length) : []),
      ...(isChanged ? wrapText(style, `now ${packetText(step.packet)}`, number.length) : []),
    ]
    lines.push(
      ...printLabeledField(style, number, [`${step.did}: ${step.because}${share}`]),
      ...details.map((line) => `${' '.repeat(number.length)}${line}`),
    )
  }
  return printLines(lines)
}

function placeLine({ device, hook, program }: PathLocation): string {
  const where = device === undefined ? hook : `${device}, ${hook}`
  return program === undefined ? where : `${where}: ${program}`
}

/** Prints a step's details. Rules and map entries are not wrapped. */
function detailLines(step: PathStep, style: TerminalStyle, margin: number): readonly string[] {
  const wrapped = (text: string): readonly string[] =>
    fitToTerminal(style, ' '.repeat(margin) + escapeControlCharacters(text))
      .split('\n')
      .map((line) => line.slice(margin))
  const origin = (place: Place, indent: string): readonly string[] =>
    placeText(place) === ''
      ? []
      : wrapped(`${indent}from ${placeText(place)}`).map((line) => colorize(style, 'faint', line))
  return [
    ...origin(step, ''),
    ...(step.lookups ?? []).flatMap((lookup) => [
      escapeControlCharacters(`${lookup.map}  ${lookup.key} → ${lookup.value?.trim() ?? 'no entry'}`),
      ...origin(lookup, '  '),
    ]),
    ...(step.hops ?? []).flatMap(({ rule }) => (rule ? escapeControlCharacters(rule) : [])),
    ...changeLines(step.changes ?? []).flatMap(wrapped),
  ]
}

function changeLines(changes: readonly HeaderChange[]): readonly string[] {
  const fields = Math.max(0, ...changes.map(({ field }) => field.length))
  const values = changes.map(({ before, after }) => `${before} → ${after}`)
  const width = Math.max(0, ...values.map((one) => one.length))
  return changes.map(({ field, by }, index) =>
    `rewrote ${field.padEnd(fields)}  ${(values[index] ?? '').padEnd(width)}  ${by ?? ''}`.trimEnd(),
  )
}

/** Prints a packet such as `TCP 10.244.1.10:43210 → 10.96.0.50:80, identity 1001, in VXLAN 192.168.1.10 → 192.168.1.11`. */
export function packetText({ protocol, source, destination, about, mark, identity, wrappedIn }: PathPacket): string {
  return [
    `${protocol} ${source} → ${destination}`,
    about === undefined ? '' : `about ${about}`,
    identity === undefined ? '' : `identity ${identity}`,
    mark === undefined ? '' : `mark ${mark}`,
    wrappedIn === undefined ? '' : `in ${wrappedIn}`,
  ]
    .filter((part) => part !== '')
    .join(', ')
}

function isSamePacket(a: PathPacket | undefined, b: PathPacket): boolean {
  return a === undefined || packetText(a) === packetText(b)
}

function printState({ before, after }: PacketPath, style: TerminalStyle): string {
  if (before.length + after.length === 0) return ''
  const isThere = (row: StateTableEntry, rows: readonly StateTableEntry[]): boolean =>
    rows.some((one) => one.node === row.node && one.table === row.table && one.row === row.row)
  const gone = before.filter((row) => !isThere(row, after))
  const marked = [
    ...gone.map((row) => ({ mark: '-', row })),
    ...after.map((row) => ({ mark: isThere(row, before) ? ' ' : '+', row })),
  ]
  const nodes = [...new Set(marked.map(({ row }) => row.node))]
  const lines = nodes.flatMap((node) => {
    const own = marked.filter(({ row }) => row.node === node)
    const width = Math.max(...own.map(({ row }) => row.table.length))
    return [
      `  ${escapeControlCharacters(node)}`,
      ...own.map(({ mark, row }) =>
        `  ${mark} ${escapeControlCharacters(`${row.table.padEnd(width)}  ${row.row}`)}`.trimEnd(),
      ),
    ]
  })
  return printLines([colorize(style, 'head', 'Conntrack and NAT entries afterwards (+ added, - removed)'), ...lines])
}

export function pathJson({ datapath, request, reply, before, after }: PacketPath): Omit<PacketPath, 'findings'> {
  return { datapath, request, ...(reply !== undefined && { reply }), before, after }
}
