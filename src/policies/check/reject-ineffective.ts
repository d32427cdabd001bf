/** The API server stores a policy that Cilium rejects, and none of its rules takes effect. So Portolan must never write or pass one. */

import { printRef } from '#base/finding'
import { badRequest } from '#diagnosis/context/query-error'
import { agentValidationError } from '#network/cilium/policy/compile/agent-checks'
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import { ciliumVersions } from '#objects/model/cilium-version'
import { emptyCluster } from '#objects/model/cluster'
import { refOf } from '#objects/model/meta'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan } from '#policies/access/access-of'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'

/** Throws a `QueryError` if Cilium rejects one of Portolan's policies in these namespaces. */
export function rejectIneffectivePolicies(workspace: Workspace, namespaces: readonly string[]): void {
  for (const policy of namespaces.flatMap((namespace) => policiesInFiles(workspace, namespace))) {
    const reason = isOfPortolan(policy.meta) ? findRejection(policy) : undefined
    if (reason !== undefined)
      throw badRequest(
        `Cilium would reject ${printRef(refOf(policy.meta))}, and enforce none of its rules: ${reason}\nNo file was changed. Correct the line of that rule, and run policy compile.`,
      )
  }
}

/** Returns the reason if every release rejects a policy. The files do not show the release, or the settings of the agent. */
export function findRejection(policy: EditablePolicy): string | undefined {
  if (!('specs' in policy)) return undefined
  const faults = ciliumVersions.map((version) =>
    agentValidationError(policy, ciliumSettingsOf(emptyCluster, { version, hasNodeLabels: true })),
  )
  return faults.includes(undefined) ? undefined : faults.at(-1)?.why
}
