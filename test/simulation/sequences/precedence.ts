/**
 * The oracle of the exhaustive check: what the decisions so far say about one connection.
 * It follows "What a decision means" in docs/access-file.md. A set is a list of connections, so it needs no code of the product.
 */

/** `CLIENT SERVER PORT`, with the name of a workload or an address at each end. */
export type Probe = string
export type ProbeSet = readonly Probe[]

export type Line = {
  readonly verb: 'allow' | 'wait' | 'deny'
  /** Identifies the set among those of its cluster. */
  readonly name: string
  readonly set: ProbeSet
  readonly by: 'id' | 'bulk' | 'pattern'
  /** Rule 2: no group widens it. */
  readonly scope?: 'member'
  /**
   * Set for a denial whose line a merge has added, or a person has deleted.
   * Only a later write changes the rules, so until then they can follow either state.
   */
  readonly edit?: 'merged' | 'deleted'
}

export type Decided = {
  readonly lines: readonly Line[]
  /** The workloads of the stated group, including one that does not exist yet. */
  readonly group: readonly string[]
  readonly guaranteed: ProbeSet
  /** What handwritten rules admit. */
  readonly handwritten: ProbeSet
  /** The part of that which `--deny` or `--remove` has named, and was therefore free to delete. */
  readonly deletable: ProbeSet
}

export const nothingDecided: Decided = { lines: [], group: [], guaranteed: [], handwritten: [], deletable: [] }

/** With `conflict`, the connection is denied, and a rule can still admit it. The review must then be NOT READY. */
export type Expectation = 'open' | 'closed' | 'conflict' | 'either'

export function expectationOf(decided: Decided, probe: Probe): Expectation {
  const allowing = decided.lines.filter(({ verb }) => verb !== 'deny')
  const results = [
    ...allowing.filter(({ set }) => set.includes(probe)).map((line) => resultOfLine(decided, line, probe)),
    ...allowing
      .filter(({ by, scope }) => by !== 'pattern' && scope !== 'member')
      .map((line) => resultForGroup(decided, line, probe)),
    resultOfHandwritten(decided, probe),
  ]
  return (['open', 'either', 'conflict'] as const).find((result) => results.includes(result)) ?? 'closed'
}

export function denialsOf({ lines }: Decided, probe: Probe): readonly Line[] {
  return lines.filter(({ verb, set }) => verb === 'deny' && set.includes(probe))
}

export function overlaps(first: ProbeSet, second: ProbeSet): boolean {
  return first.some((probe) => second.includes(probe))
}

export function isInside(inner: ProbeSet, outer: ProbeSet): boolean {
  return inner.every((probe) => outer.includes(probe))
}

/** Rule 3, and the part of rule 4 about patterns. */
function resultOfLine(decided: Decided, line: Line, probe: Probe): Expectation {
  const isNamed = line.verb === 'allow' && line.by !== 'bulk'
  // A set that has lost an address to `--remove` is still the one that was named.
  const spares = ({ set, name }: Line): boolean =>
    isNamed && name !== line.name && isInside(line.set, set) && !isInside(set, line.set)
  const denials = denialsOf(decided, probe).filter((denial) => !spares(denial))
  if (denials.length === 0) return 'open'
  const binding = denials.filter(({ edit }) => edit !== 'deleted')
  if (binding.length === 0) return 'either'
  const isSubtracted = (denial: Line): boolean =>
    denial.edit === undefined && (line.by !== 'pattern' || losesOnlyAddresses(line, denial, probe))
  return binding.some(isSubtracted) ? 'closed' : 'conflict'
}

/** True if the pattern has the denial's one workload, and keeps some address on the port of this connection. */
function losesOnlyAddresses(pattern: Line, denial: Line, probe: Probe): boolean {
  const [client, server, port] = probe.split(' ')
  const near = isAddress(server) ? 0 : 1
  if (!isAddress(client) && !isAddress(server)) return false
  const onPort = pattern.set.filter((one) => one.split(' ')[2] === port)
  return onPort.every((one) => one.split(' ')[near] === probe.split(' ')[near]) && !isInside(onPort, denial.set)
}

const isAddress = (end: string): boolean => /^\d/.test(end)

/** Rule 2, and the part of rule 4 about groups: their rule loses whatever is denied to any member. */
function resultForGroup(decided: Decided, line: Line, probe: Probe): Expectation {
  const alike = forEachMember(decided, probe)
  if (!overlaps(alike, line.set)) return 'closed'
  const denials = alike.flatMap((one) => denialsOf(decided, one))
  if (denials.some(({ edit }) => edit === undefined)) return 'closed'
  if (denialsOf(decided, probe).some(({ edit }) => edit === 'merged')) return 'conflict'
  // A line that was stored under a guarantee is not widened, and one from before it violates that guarantee.
  const widened = line.set.flatMap((one) => forEachMember(decided, one))
  return denials.length > 0 || overlaps(widened, decided.guaranteed) ? 'either' : 'open'
}

/** Returns the connection with each member of the group in place of the one that it has. */
export function forEachMember({ group }: Decided, probe: Probe): ProbeSet {
  const [client, server, port] = probe.split(' ')
  if (group.includes(client)) return group.map((member) => `${member} ${server} ${port}`)
  return group.includes(server) ? group.map((member) => `${client} ${member} ${port}`) : []
}

/** Rule 5. A group can also take the recorded calls of a handwritten rule, because its offer lists them. */
function resultOfHandwritten(decided: Decided, probe: Probe): Expectation {
  const { handwritten, deletable } = decided
  const isDenied = denialsOf(decided, probe).some(({ edit }) => edit !== 'deleted')
  if (!handwritten.includes(probe) && !overlaps(forEachMember(decided, probe), handwritten)) return 'closed'
  if (isDenied) return 'conflict'
  return handwritten.includes(probe) && !deletable.includes(probe) ? 'open' : 'either'
}
