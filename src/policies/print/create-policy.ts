/** Adds the files of new policies: for a workload, for the pods with some labels, for every pod, and the default deny. */

import { sha256Hex } from '#base/hash'
import { invariant } from '#base/invariant'
import { portableNameOf } from '#base/portable-name'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { SelectedPods } from '#policies/access/access'
import { directions, podsIn, subjectSideOf } from '#policies/access/access'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { additionAnnotation } from '#policies/files/deployed-state'
import { setAnnotation } from '#policies/files/edit-yaml'
import { deletedFile } from '#policies/files/policy-manifest'
import type { Edits } from '#policies/reconcile/edit-policy'
import {
  defaultDenyLabel,
  defaultDenyName,
  labelsAnnotation,
  workloadAnnotation,
} from '#policies/reconcile/own-policies'
import type { PrintedKind, ReconcileTarget } from '#policies/reconcile/target'
import { maxNameLength, maxNameLengthOnEks, policyName, shortenName } from '#policies/record/policy-name'
import { anyValue, labelsText } from '#policies/record/required-labels'
import { printCopyParts } from '#policies/store/copy-parts'
import { carrierOf } from './copy-decisions'
import { packNames } from './pack-names'
import { withPlainLabels } from './print-order'
import type { PolicyContent } from './print-policy'
import { printOwnPolicy } from './print-policy'
import { sourceComment } from './rule-comments'
import { syncWaveAnnotation } from './sync-wave'

type NewPolicy = Pick<PolicyContent, 'kind' | 'subject' | 'rules' | 'closed'> & {
  readonly name: string
  readonly header?: readonly string[]
  readonly annotations?: Readonly<Record<string, string>>
  /** Set if it will get the copy of the decisions. */
  readonly isCarrier?: boolean
}

/** The name sorts last for kubectl and Kustomize, and the wave for Argo CD, so the allow rules are in place before. */
export function createDefaultDeny(
  view: ReconcileTarget,
  edits: Edits,
  {
    direction,
    rules,
    wave,
  }: { readonly direction: Direction; readonly rules: readonly CompiledRule[]; readonly wave: string },
): void {
  createPolicy(view, edits, {
    name: `${defaultDenyName}-${direction}`,
    kind: view.kind,
    subject: podsIn(view.namespace),
    rules,
    closed: [direction],
    header: [
      `Denies all ${direction} of the namespace that no other policy allows${direction === 'egress' ? ', except DNS' : ''}.`,
    ],
    annotations: { [syncWaveAnnotation]: wave },
    isCarrier: direction === 'ingress' && carrierOf(view.parsed, view.namespace) === undefined,
  })
}

/** Creates the policies for rules that have one home, one subject and one kind. Only a workload's policy has both directions. */
export function createPolicies(
  view: ReconcileTarget,
  edits: Edits,
  kind: PrintedKind,
  rules: readonly [CompiledRule, ...CompiledRule[]],
): void {
  const [first] = rules
  const subject = first[subjectSideOf(first)]
  invariant(subject.kind === 'pods', 'a policy selects pods')
  const { name, annotations } = identityOf(view, first, subject)
  const closed = directions.filter((direction) => rules.some((rule) => rule.direction === direction))
  const policy = { name, kind, subject, rules, closed, annotations }
  if (typeof kind === 'string') createPolicy(view, edits, policy)
  else {
    const forNames = `${first.home.kind === 'namespace' ? 'all-pods' : name.slice(0, 240)}-names`
    for (const pack of packNames(view.surroundings, kind, rules))
      createPolicy(view, edits, { ...policy, name: forNames, rules: pack })
  }
}

function identityOf(
  view: ReconcileTarget,
  { home, direction }: CompiledRule,
  { pods }: SelectedPods,
): Required<Pick<NewPolicy, 'name' | 'annotations'>> {
  if (home.kind === 'namespace') return { name: `zz-baseline-${direction}`, annotations: {} }
  if (home.kind === 'workload') {
    const [kind = '', name = ''] = home.workload.split('/')
    const isClosed = directions.some(view.surroundings.hasDefaultDeny)
    return {
      // A policy of an earlier release can lack the annotation that names its workload.
      name: kind === 'Policy' ? name : policyName({ kind, name }),
      annotations: { [workloadAnnotation]: home.workload, ...(!isClosed && { [additionAnnotation]: 'true' }) },
    }
  }
  const { matchLabels, matchExpressions } = withPlainLabels(pods)
  const labels = { ...matchLabels, ...Object.fromEntries(matchExpressions.map(({ key }) => [key, anyValue])) }
  const text = labelsText(labels)
  const words = Object.entries(labels)
    .map(([key, value]) => (value === anyValue ? key.replace(/.*\//, '') : value))
    .join('-')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 30)
  return {
    name: `pods-${words}-${sha256Hex(text, 4).toLowerCase()}-${direction}`,
    annotations: { [labelsAnnotation]: text },
  }
}

/** It takes a free name, because the name of an applied policy would replace that. */
function createPolicy(view: ReconcileTarget, edits: Edits, policy: NewPolicy): void {
  const { namespace, files, parsed, surroundings } = view
  const { kind, header = [], annotations = {} } = policy
  const prefix = policy.name.startsWith('zz-') && selectsAll(policy.subject.pods) ? 'zz-' : ''
  const { directory, kustomization } = parsed.home
  const word = typeof kind === 'string' ? kind : kind.kind.toLowerCase()
  const fileOf = (name: string): string =>
    `${directory}${portableNameOf(prefix + namespace)}.${name.slice(prefix.length)}.${word}.yaml`
  const isTaken = (name: string): boolean =>
    (files.get(fileOf(name)) ?? deletedFile) !== deletedFile ||
    edits.has(fileOf(name)) ||
    surroundings.isNameTaken(kind, name)
  const maxLength = view.platform.seesClusterIps ? maxNameLengthOnEks : maxNameLength
  let name = shortenName(policy.name, maxLength)
  for (let count = 2; isTaken(name); count++) name = shortenName(`${policy.name}-${count}`, maxLength)
  const labels = { 'app.kubernetes.io/managed-by': 'portolan', ...(prefix !== '' && { [defaultDenyLabel]: 'true' }) }
  const metadata = { name, namespace, labels, ...(Object.keys(annotations).length > 0 && { annotations }) }
  const text = printOwnPolicy(
    { ...policy, namespace, isKustomized: kustomization !== undefined },
    { header: [sourceComment, ...header], metadata },
  )
  // The copy of the decisions needs a block. With one form from the start, a merge never has the key twice.
  const copy = policy.isCarrier ? printCopyParts('') : undefined
  const asBlock = syncWaveAnnotation in annotations && setAnnotation(text, [], decisionsAnnotation, copy)
  edits.set(fileOf(name), [asBlock || text])
}
