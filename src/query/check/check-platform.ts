/** The checks of the network's own health. `checkLoadBalancer` runs with the other checks of a Service. */
import type { ExplainFinding } from '#analysis/service/explanation'
import { joinWithLimit } from '#base/text'
import type { Context } from '#context/context'
import { causesOutsideCluster, describePlatform } from '#context/platform/detect-platform'
import { contextWithEnforcedPolicies } from '#context/platform/enforcement'
import { unreadKinds } from '#context/platform/unread-kinds'
import {
  crashingDnsFindings,
  failedSandboxFindings,
  missingDnsFindings,
  nodeProblems,
} from '#diagnosis/platform/check-agents'
import { checkControllerClasses } from '#diagnosis/platform/check-classes'
import { checkAddressRanges } from '#diagnosis/platform/check-ranges'
import type { Cluster } from '#model/cluster'
import { checkApiCalls } from './check-api-calls'

/** Only Ingresses, Gateways and pod sandboxes belong to a namespace. Every other problem affects all namespaces. */
export function checkPlatform(context: Context, namespace: string | undefined): readonly ExplainFinding[] {
  return [
    ...nodeProblems(context.cluster).map(({ finding }) => finding),
    ...missingDnsFindings(context.cluster),
    ...crashingDnsFindings(context.cluster),
    ...checkAddressRanges(context),
    ...checkApiCalls(contextWithEnforcedPolicies(context)),
    ...[...checkControllerClasses(context), ...failedSandboxFindings(context.cluster)].filter(
      ({ object }) => namespace === undefined || object?.namespace === namespace,
    ),
  ]
}

type PlatformSummary = { readonly platform?: string; readonly notChecked?: readonly string[] }

/** Describes the platform. The advice on where to look next is added only if no failure was found. */
export function summarizePlatform(cluster: Cluster, hasFailed: boolean): PlatformSummary {
  const platform = describePlatform(cluster)
  const unread = unreadKinds(cluster)
  const notChecked = [
    ...(unread.length === 0
      ? []
      : [`${joinWithLimit(unread, 4)}, which this user cannot list (see rbac/portolan-reader.yaml)`]),
    ...(hasFailed ? [] : [causesOutsideCluster(cluster) ?? []].flat()),
  ]
  return { ...(platform !== undefined && { platform }), ...(notChecked.length > 0 && { notChecked }) }
}
