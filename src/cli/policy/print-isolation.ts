/** Prints what an isolation cuts, what it cannot cut, and how it ends. */

import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters } from '#base/text'
import { printSelector } from '#network/policy/selector-text'
import type { Gap } from '#objects/model/gap'
import {
  hasUnfilteredTraffic,
  type IsolationPlan,
  type NoEnforcement,
  type NoIsolation,
} from '#policies/review/plan-isolation'
import { describeSubject } from '#policies/trial/trial-marks'
import { type NoteStyle, printCommand, printField, printList } from './print-notes'

export function printIsolationNotes(plan: IsolationPlan, gaps: readonly Gap[], options: NoteStyle): string {
  const { subject, selector, alsoSelected, doubt } = plan
  const { style } = options
  const unread = printList(
    gaps.map(({ message }) => message),
    options,
  )
  const denied = hasUnfilteredTraffic(plan) || doubt !== undefined ? 'the filtered traffic' : 'all traffic'
  return [
    printField(style, 'Isolate', [
      `${describeSubject(subject)}, with a ${plan.denyKind.kind}.`,
      `Once applied, it denies ${denied}, DNS included, of the pods of ${subject.namespace} with ${printSelector(selector)}.`,
    ]),
    printField(
      style,
      'Also',
      alsoSelected.map((other) => `Those labels also cut off ${describeSubject(other)}.`),
    ),
    printField(style, 'Will fail', describeCallers(plan, options)),
    printField(style, 'Warning', [...describeUnfiltered(plan, options), ...describeRequiredCalls(plan, options)]),
    printField(style, 'Not cut', describeLimits(plan, options)),
    printField(style, 'Unknown', [
      ...(doubt === undefined ? [] : [`${doubt}.`]),
      ...(gaps.length === 0 ? [] : [`Policies that were not evaluated can come first: ${unread}`]),
    ]),
    printField(style, 'Undo', ['The isolation does not end by itself. To end it, run:']),
    printCommand(plan.endCommand, options),
  ].join('')
}

function describeCallers(plan: IsolationPlan, options: NoteStyle): readonly string[] {
  const { declaredCalls, admitted, services, stopsProbes } = plan
  const sentences = [
    declaredCalls.length > 0 && `The declared calls: ${printList(declaredCalls, options)}.`,
    admitted.length > 0 && `The clients that the policies admit: ${printList(admitted, options)}.`,
    services.length > 0
      ? `Every client of the Service ${printList(services, options)}, which keeps these pods as its backends.`
      : 'Any client that calls the address of these pods.',
    stopsProbes && 'The probes of the kubelet in ambient mode, so the containers can be restarted.',
  ]
  return sentences.filter((sentence) => sentence !== false)
}

function describeUnfiltered(
  { unfilteredPods, unfilteredEgress }: IsolationPlan,
  options: NoteStyle,
): readonly string[] {
  const ofPods = unfilteredPods.map(
    ({ names, clause, isUncertain }) =>
      `The isolation ${isUncertain ? 'may' : 'does'} not stop the pods that ${clause}. Stop them: ${printList(names, options)}.`,
  )
  if (unfilteredEgress === undefined) return ofPods
  return [...ofPods, `The isolation does not stop all egress: ${unfilteredEgress.reason}.`]
}

function describeRequiredCalls({ requiredCalls }: IsolationPlan, options: NoteStyle): readonly string[] {
  return requiredCalls.map(({ webhook, requests }) => {
    const served = webhook === undefined ? 'an API extension' : `the webhook ${webhook}, with failurePolicy: Fail`
    return `These pods serve ${served}. While it does not answer, these API requests fail: ${printList(requests, options)}.`
  })
}

function describeLimits({ denyKind, earlierPolicies }: IsolationPlan, options: NoteStyle): readonly string[] {
  const isStandard = denyKind.form === 'protocols' || denyKind.form === 'ports'
  const sentences = [
    earlierPolicies.length > 0 &&
      `Whatever these policies allow or pass, because they can come first: ${printList(earlierPolicies, options)}.`,
    'Connections that are already open, under most network plugins.',
    isStandard
      ? `Calls from nodes, from pods on the host network and from outside the cluster, which this ${denyKind.kind} does not deny.`
      : 'Calls from the pod’s own node, such as probes.',
    ...(isStandard ? ['Calls to the pod’s own node, under some network plugins.'] : []),
    'A pod whose labels are changed. Revoke the credentials of the workload too.',
  ]
  return sentences.filter((sentence) => sentence !== false)
}

function printRefusal({ subject, reason }: NoIsolation | NoEnforcement): string {
  return `portolan: ${escapeControlCharacters(`${describeSubject(subject)} cannot be isolated: ${reason}`)}\n`
}

export function printNoEnforcement(refusal: NoEnforcement, { style }: NoteStyle): string {
  const advice = 'No policy can cut it off. Stop its pods, and revoke the credentials of the workload.'
  return printRefusal(refusal) + printField(style, 'Instead', [advice])
}

export function printNoIsolation(refusal: NoIsolation, options: NoteStyle): string {
  const { subject, removable } = refusal
  const { style } = options
  const error = printRefusal(refusal)
  if (removable === undefined)
    return [
      error,
      printField(style, 'Instead', [
        'No default deny covers it, so it needs no rule to connect. Stop its pods, or close its namespace first:',
      ]),
      printCommand(shellCommand`portolan policy review DIR -n ${subject.namespace} --broker`, options),
    ].join('')
  const flags = removable.map((pattern) => shellCommand` --remove ${pattern}`).join('')
  const rest = 'It keeps DNS, and its rules for the nodes and for private addresses.'
  return [
    error,
    printField(style, 'Instead', [
      removable.length === 0
        ? `No rule lets it connect to a pod or to the internet. ${rest} To list them, run:`
        : `Remove its access to pods and to the internet from the policy files in DIR, and apply them. ${rest}`,
    ]),
    printCommand(`portolan policy review DIR -A --broker${flags || ' -o md'}`, options),
  ].join('')
}
