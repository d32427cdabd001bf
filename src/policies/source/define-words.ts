/** Adds the `workload` lines that typed lines lack, and refuses a line that no rule can follow. */

import { didYouMean } from '#base/closest-name'
import { isGlob } from '#base/glob'
import { podNameHint } from '#base/pod-name-hint'
import { badRequest } from '#diagnosis/context/query-error'
import { canHaveName } from '#objects/model/name-policy'
import { undefinedWordsOf } from '#policies/check/check-rules'
import { conflictsOfWorkloads } from '#policies/check/compare-workloads'
import { isPods, type Pattern } from '#policies/patterns/pattern'
import { accessFormat, type StoredRow } from '#policies/store/access-file'
import { withPlatformLine } from '#policies/store/change-rows'
import { ownFilesOf, parseAccessOf, type StoredFile, withAddedLines } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { definitionsOf } from '#policies/store/define-workloads'
import type { EndWord } from '#policies/store/lines/end-word'
import { needsEndPort } from '#policies/store/lines/expand-stated'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { LineContext } from '#policies/store/lines/resolve-word'
import type { WorkloadFinder, WorkloadTable } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf, type Workspace, withStoredFiles } from '#policies/store/workspace'
import { type KnownCluster, knownClusterOf, type LinesSetting } from './lines-setting'

/** Returns the files in which every word of some rows is defined. `placeOf` names such a row in an error, and is false for the others. */
export function defineWords(
  workspace: Workspace,
  placeOf: (row: StoredRow) => string | false,
  setting: LinesSetting,
): Workspace {
  const store = storeOf(workspace)
  const files = ownFilesOf(store).flatMap((file) => {
    const { rows, context, format } = parseAccessOf(file)
    const undefinedRows = rows.flatMap((row) => {
      const place = placeOf(row)
      return place !== false && undefinedWordsOf(context, row).length > 0 ? { ...row, place } : []
    })
    return format !== accessFormat || undefinedRows.length === 0
      ? []
      : withDefinitions(workspace, file, undefinedRows, setting)
  })
  return withStoredFiles(workspace, files)
}

/** Adds a `workload` line for the new labels of a workload. Its old pods keep their rules until a person deletes the former line. */
export function renewWorkloads(
  workspace: Workspace,
  setting: LinesSetting,
): { readonly workspace: Workspace; readonly addedLines: readonly string[] } {
  const objects = setting.objects?.(workspace)
  const conflicts = objects?.hasWorkloads() ? conflictsOfWorkloads({ workspace, objects }, [...workspace.keys()]) : []
  if (conflicts.length === 0) return { workspace, addedLines: [] }
  const files = ownFilesOf(storeOf(workspace)).map((file) =>
    withAddedLines(
      file,
      conflicts.flatMap(({ path, lines }) => (path === accessPathOf(file.path) ? lines : [])),
    ),
  )
  return {
    workspace: withStoredFiles(workspace, files),
    addedLines: [...new Set(conflicts.flatMap(({ lines }) => lines))],
  }
}

function withDefinitions(
  workspace: Workspace,
  file: StoredFile,
  rows: readonly StoredRow[],
  setting: LinesSetting,
): StoredFile {
  const { context, hasPlatform } = parseAccessOf(file)
  const ofFiles = { ...context, workloads: workloadsOfStore(storeOf(workspace)) }
  for (const stored of rows) for (const word of undefinedWordsOf(ofFiles, stored)) rejectGlob(word, stored.place)
  const cluster = rows.some((row) => undefinedWordsOf(ofFiles, row).length > 0)
    ? knownClusterOf(setting, workspace, true)
    : undefined
  const findWorkloads: WorkloadFinder = (namespace, name) =>
    ofFiles.workloads.get(`${namespace}/${name}`) ?? cluster?.findWorkloads(namespace, name) ?? []
  const { nodes = cluster?.addresses().nodes, apiServers = cluster?.addresses().apiServers } = context.platform
  const hasAddresses = hasPlatform && cluster !== undefined && !context.platform.hasCiliumPolicies
  const placed = hasAddresses ? withPlatformLine(file, { ...context.platform, nodes, apiServers }) : file
  const defined = withAddedLines(
    placed,
    definitionsOf(
      file,
      rows.map(({ row }) => row),
      findWorkloads,
    ),
  )
  const next = parseAccessOf(defined).context
  for (const stored of rows) {
    const [word] = undefinedWordsOf(next, stored)
    if (word !== undefined) throw badRequest(`${stored.place}: ${whyUndefined(word, ofFiles.workloads, cluster)}`)
  }
  return defined
}

function rejectGlob({ pattern, text }: EndWord, place: string): void {
  if (pattern !== undefined && isPods(pattern) && isGlob(pattern.namespace))
    throw badRequest(
      `${place}: no rule can name ${text}; write a line for each namespace, or name a label, as in */KEY=VALUE`,
    )
}

function whyUndefined({ pattern, text }: EndWord, known: WorkloadTable, cluster: KnownCluster | undefined): string {
  if (pattern?.kind !== 'workload')
    return `the files lack the addresses of ${text}; add the cluster with --context or --from, or write their subnet`
  const name = `${pattern.namespace}/${pattern.name}`
  const present = cluster?.pods().map((pod) => `${pod.namespace}/${pod.name}`) ?? []
  const hint = podNameHint(name, [...known.keys(), ...present]) ?? didYouMean(name, known.keys())
  if (hint !== undefined) return `there is no workload ${name}${hint}`
  const ofObjects = cluster?.problemOfEnd(pattern)
  const advice = `name its manifests with --from, or add the line "workload ${name} Deployment app=${pattern.name}" with its kind and labels`
  if (ofObjects === undefined) return `no file says which pods ${name} is; ${advice}`
  return `${ofObjects}\nIf it is a new workload, ${advice}`
}

/** Throws if the platform has no rule for a line, or the objects show that it has a Service's name or port. */
export function rejectUnwritable(
  { platform }: LineContext,
  pattern: Pattern,
  place: string,
  cluster: KnownCluster | undefined,
): void {
  const problem = whyNoRule(platform, pattern) ?? cluster?.problemOfServer(pattern)
  if (problem !== undefined) throw badRequest(`${place}: ${problem}`)
}

export function whyNoRule(
  { allowsNames, namePolicyKind, lacksIpv6 }: Pick<PlatformLine, 'allowsNames' | 'namePolicyKind' | 'lacksIpv6'>,
  pattern: Pattern,
): string | undefined {
  const { client, server, ports } = pattern
  if (lacksIpv6 && [client, server].some((end) => end.kind === 'range' && end.prefix.ip.family === 'ipv6'))
    return 'this network plugin skips a whole policy that has an IPv6 block; write an IPv4 range'
  if (server.kind !== 'name') return undefined
  if (!allowsNames)
    return `this network plugin has no rules for names; write the addresses of ${server.name} as a CIDR, or internet`
  if (namePolicyKind === undefined) return undefined
  if (!canHaveName(namePolicyKind, server.name))
    return `${namePolicyKind.kind} does not accept the name ${server.name}; write its addresses as a CIDR, or internet`
  return namePolicyKind.form === 'matches' && (needsEndPort(pattern) || ports?.protocol === 'SCTP')
    ? `a rule of ${namePolicyKind.kind} has only single TCP or UDP ports; list the ports, or write :* for all`
    : undefined
}
