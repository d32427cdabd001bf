/** The items for what a change does under the line `namespace *`, and to that line. */

import { joinWithLimit } from '#base/text'
import { directions } from '#policies/access/access'
import { hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { clusterDefaultsInFiles } from '#policies/check/check-cluster-default'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { NamespaceOpen } from '#policies/items/codes/namespace-open'
import type { ListedItem } from '#policies/items/item'
import { clusterDefaultOf, isClosedByDefault } from '#policies/store/cluster-default'
import { everyNamespace } from '#policies/store/lines/cluster-default-lines'
import type { Change } from './assess-change'
import { namespacesOfSide } from './changed-patterns'
import type { DenyPolicyRemoved } from './codes/deny-policy-removed'
import { riskItem } from './risk-item'

export function clusterDefaultItems(change: Change): readonly ListedItem<NamespaceOpen | DenyPolicyRemoved>[] {
  const [home] = change.head.workspace.keys()
  return home === undefined ? [] : [...newlyClosedItems(change, home), ...reopenedItems(change, home)]
}

/** No record has the calls of a new namespace, and the input may lack those of one that loses its exemption. */
function newlyClosedItems(change: Change, home: string): readonly ListedItem<NamespaceOpen>[] {
  const { base, head, after } = change
  const old = namespacesOfSide(base)
  const candidates = new Set([...namespacesOfSide(head), ...(clusterDefaultOf(base.workspace)?.exempt ?? [])])
  return [...candidates]
    .filter((name) => isClosedByDefault(head.workspace, name) && !hasOwnDefaultDeny(change, name))
    .filter((name) => !isClosedByDefault(base.workspace, name) || !old.has(name))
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
  const exempted = next?.exempt.filter((name) => !old?.exempt.includes(name) && !hasOwnDefaultDeny(change, name))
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

function hasOwnDefaultDeny({ after: { lasting } }: Change, namespace: string): boolean {
  return lasting.workspace.has(namespace) && directions.every((one) => hasDefaultDeny(viewOf(lasting, namespace), one))
}
