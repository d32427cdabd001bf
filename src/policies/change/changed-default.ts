/** The items for what a change does under the line `namespace *`, and to that line. */

import { joinWithLimit } from '#base/text'
import { directions } from '#policies/access/access'
import { hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { clusterDefaultsInFiles, compareClusterDefault } from '#policies/check/check-cluster-default'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { NamespaceOpen } from '#policies/items/codes/namespace-open'
import type { ListedItem } from '#policies/items/item'
import { printClusterDefault } from '#policies/print/print-cluster-default'
import { clusterDefaultOf, dependsOnDefault, isClosedByDefault } from '#policies/store/cluster-default'
import { everyNamespace } from '#policies/store/lines/cluster-default-lines'
import type { Change, Stage } from './assess-change'
import { namespacesOfSide } from './changed-patterns'
import type { DenyPolicyRemoved } from './codes/deny-policy-removed'
import { riskItem } from './risk-item'
import type { ChangeSide } from './side'

export function clusterDefaultItems(change: Change): readonly ListedItem<NamespaceOpen | DenyPolicyRemoved>[] {
  const [home] = change.head.workspace.keys()
  return home === undefined ? [] : [...newlyClosedItems(change, home), ...reopenedItems(change, home)]
}

/** True for the policy of `namespace *`, if the change only decides which namespaces it closes. That has its own items. */
export function isJudgedByLines({ base, head }: Change, policy: string): boolean {
  const workspaces = [base.workspace, head.workspace]
  if (!workspaces.flatMap(clusterDefaultsInFiles).map(keyOfObject).includes(policy)) return false
  const versions = workspaces.flatMap((workspace) => {
    const { api, dns } = clusterDefaultOf(workspace) ?? {}
    return api && dns ? printClusterDefault(api, [], dns).text : []
  })
  return compareClusterDefault(base.workspace) === undefined && new Set(versions).size === 1
}

/** No record has the calls of a new namespace, and the input may lack those of one that loses its exemption or its lines. */
function newlyClosedItems(change: Change, home: string): readonly ListedItem<NamespaceOpen>[] {
  const { base, head, before, after } = change
  const [old, next] = [populatedNamespacesOf(base), populatedNamespacesOf(head)]
  const added = [...next].filter((name) => !old.has(name) || !isClosedByDefault(base.workspace, name))
  // A change that deletes an application deletes its lines too.
  const unlisted = [...base.workspace.keys()].filter(
    (name) =>
      (next.has(name) || !old.has(name)) && hasOwnDefaultDeny(before, name) && dependsOnDefault(head.workspace, name),
  )
  return [...new Set([...added, ...unlisted, ...(clusterDefaultOf(base.workspace)?.exempt ?? [])])]
    .filter((name) => isClosedByDefault(head.workspace, name) && !hasOwnDefaultDeny(after, name))
    .flatMap((name) =>
      riskItem<NamespaceOpen>(
        { namespace: head.workspace.has(name) ? name : home, decisions: after.lasting.decisions },
        {
          kind: 'denied',
          meaning: `namespace ${name} is closed by default`,
          isCommon: true,
          title: `namespace ${name} has no lines, so all its calls fail`,
          situation: { kind: 'namespace-open', namespaces: [name], isSeries: false, isClosedByDefault: true },
        },
      ),
    )
}

function reopenedItems(change: Change, home: string): readonly ListedItem<DenyPolicyRemoved>[] {
  const { base, head, after } = change
  const [old, next] = [clusterDefaultOf(base.workspace), clusterDefaultOf(head.workspace)]
  const exempted = next?.exempt.filter((name) => !old?.exempt.includes(name) && !hasOwnDefaultDeny(after, name))
  const reopened = exempted ?? [everyNamespace]
  if (old === undefined || reopened.length === 0) return []
  const policies = clusterDefaultsInFiles(base.workspace).map(keyOfObject)
  return riskItem<DenyPolicyRemoved>(
    { namespace: home, decisions: after.lasting.decisions },
    {
      kind: 'open',
      meaning: `the cluster's default deny leaves out ${reopened.join()}`,
      isCommon: true,
      title:
        exempted === undefined
          ? 'new namespaces are no longer closed'
          : `"namespace *" no longer closes ${joinWithLimit(reopened, 3)}`,
      situation: { kind: 'deny-policy-removed', policies, guarantee: null, reopened },
    },
  )
}

/** A chart that was not read, such as that of an operator, has workloads too. */
function populatedNamespacesOf(side: ChangeSide): ReadonlySet<string> {
  const ofDeployers = side.unread.flatMap(({ mark, namespace }) => (mark === undefined ? [] : namespace))
  return new Set([...namespacesOfSide(side), ...ofDeployers])
}

function hasOwnDefaultDeny({ lasting }: Stage, namespace: string): boolean {
  return lasting.workspace.has(namespace) && directions.every((one) => hasDefaultDeny(viewOf(lasting, namespace), one))
}
