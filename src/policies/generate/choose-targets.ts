/** Chooses the workloads that get a policy. */

import type { Finding, ObjectRef } from '#base/finding'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import { nameInFormerIds } from '#flows/generated-names'
import { explainBadName } from '#objects/manifests/kinds/names'
import { type GenerateCode, generateFinding } from '#policies/findings/generate-findings'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { policyName } from '#policies/record/policy-name'
import { areValidLabels, labelAdvice, type PodInventory, selectionOf } from '#policies/record/select-pods'
import { type TargetWorkload, targetOf } from '#policies/rules/workload-drafts'

/** An empty choice selects every workload. `kind` is needed only when the name is ambiguous. */
export type WorkloadFilter = { readonly namespace?: string; readonly kind?: string; readonly name?: string }

export type ChosenTargets = {
  readonly targets: readonly TargetWorkload[]
  readonly findings: readonly Finding[]
  /** The names of all known workloads, for the error when nothing matches. */
  readonly known: readonly string[]
}

export function chooseTargets(inventory: PodInventory, choice: WorkloadFilter, isDeclared = false): ChosenTargets {
  const owners = [...inventory.byKey.values()].sort(
    (a, b) => compareText(a.namespace, b.namespace) || compareText(a.name, b.name) || compareText(a.kind, b.kind),
  )
  const isNamed = choice.name !== undefined
  const wanted = owners.some((one) => isWorkloadSelected(one, choice)) ? choice : ownerOfChoice(inventory, choice)
  // The components of Kubernetes declare few of their connections, so they get a draft only on request.
  const isCovered = ({ namespace, isHostNetwork }: PodOwner): boolean =>
    isDeclared && !isHostNetwork && (choice.namespace !== undefined || !namespace.startsWith('kube-'))
  const chosen = owners.filter(
    (one) => isWorkloadSelected(one, wanted) && (isNamed || one.isRecorded || isCovered(one)),
  )
  const findings: Finding[] = []
  const targets = chosen.flatMap((owner): readonly TargetWorkload[] => {
    const badName = explainBadName('Namespace', owner.namespace) ?? explainBadName('NetworkPolicy', policyName(owner))
    const selection = badName === undefined ? selectionOf(inventory, owner) : undefined
    if (selection !== undefined) return [targetOf(selection)]
    findings.push(
      badName === undefined
        ? reportUnselectable(owner)
        : about('generate.bad-name', owner, `it gets no policy: ${badName}`),
    )
    return []
  })
  findings.push(
    ...targets.flatMap(reportTarget),
    ...reportSilent(
      owners.filter((one) => !isCovered(one)),
      choice,
    ),
  )
  return { targets, findings, known: owners.map(({ key }) => key) }
}

/** A policy selects all pods and runs of a workload, so the name of one stands for all. */
function ownerOfChoice(inventory: PodInventory, choice: WorkloadFilter): WorkloadFilter {
  if (choice.name === undefined) return choice
  const pod = inventory.index.pods.find(
    ({ namespace, name, workload }) =>
      isWorkloadSelected({ namespace, kind: 'Pod', name }, choice) ||
      (workload !== null && isWorkloadSelected({ namespace, ...workload }, choice)),
  )
  return pod === undefined ? choice : ownerOfPod(inventory, pod)
}

export function isWorkloadSelected({ namespace, kind, name }: ObjectRef, choice: WorkloadFilter): boolean {
  if (choice.namespace !== undefined && choice.namespace !== namespace) return false
  if (choice.name !== undefined && choice.name !== name && choice.name !== nameInFormerIds({ kind, name })) return false
  return choice.kind === undefined || choice.kind.toLowerCase() === kind.toLowerCase()
}

function reportUnselectable(owner: PodOwner): Finding {
  const sets = [...owner.labelSets.values()]
  if (sets.length === 0) {
    const unknown = about('generate.no-labels', owner, 'the flows do not include its labels; it gets no policy')
    return { ...unknown, hint: 'add its pods with --from, or use a broker that recorded them' }
  }
  if (!sets.every(areValidLabels))
    return about('generate.bad-name', owner, 'it gets no policy: its recorded labels are invalid')
  const message = 'no label that a policy can select is on all of its pods and survives a rollout; it gets no policy'
  return { ...about('generate.no-labels', owner, message), hint: labelAdvice(owner) }
}

function reportTarget(target: TargetWorkload): readonly Finding[] {
  const { alsoSelects, isHostNetwork } = target
  const findings: Finding[] = []
  if (alsoSelects.length > 0) {
    const whom = `its policy selects the pods of ${joinWithLimit(alsoSelects)} as well, which have the same labels`
    const hint = 'give one of them a label that the other lacks'
    findings.push({ ...about('generate.selects-others', target, whom), hint })
  }
  if (isHostNetwork) {
    findings.push(
      about('generate.host-network', target, 'its pods use the host network, where pod policies do not apply'),
    )
  }
  return findings
}

function about(code: GenerateCode, { namespace, kind, name }: PodOwner | TargetWorkload, message: string): Finding {
  return generateFinding(code, { message, object: { kind, namespace, name } })
}

function reportSilent(owners: readonly PodOwner[], choice: WorkloadFilter): readonly Finding[] {
  const silent = owners.filter((one) => isWorkloadSelected(one, choice) && !one.isRecorded)
  if (choice.name !== undefined || silent.length === 0) return []
  const names = joinWithLimit(silent.map(({ namespace, name }) => `${namespace}/${name}`))
  const message = `no flows and therefore no policy for ${pluralize(silent.length, 'workload')}: ${names}`
  return [generateFinding('generate.not-recorded', { message, hint: 'name one as NS/WORKLOAD to get its policy' })]
}
