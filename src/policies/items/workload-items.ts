/** The item of a workload that has not been seen, with the connections that it declares. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit, pluralize } from '#base/text'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Workload } from '#objects/model/workload'
import type { Assessed } from '#policies/assessment/namespace-view'
import { type Need, needTitle } from '#policies/needs/need'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { sideEffectsOf } from './denied-items'
import type { Item } from './item'
import { trialOf, unseenIdOf } from './listing'

const maxDeclared = 3

export function workloadItem(assessed: Assessed, owner: PodOwner, reason: string, declared: readonly Need[]): Item {
  const schedule = assessed.context.cluster.workloads.get(printOwner(owner))?.schedule
  const more = declared.length - maxDeclared
  const hasCalls = assessed.needs.some(({ source, group }) => source.owner === owner && !group?.isStandard)
  const trial = trialOf(assessed, owner)
  const secrets = secretSettingsOf(assessed, owner)
  return {
    id: unseenIdOf(owner),
    // Nothing of it is cut off during the trial, which is the way to learn what it calls.
    kind: trial === undefined ? 'unseen' : 'fragile',
    ...(trial === undefined ? { command: trialCommand(assessed, owner) } : { trial }),
    title: printOwner(owner),
    evidence: [
      reason,
      ...(schedule === undefined ? [] : [`its schedule is ${schedule}`]),
      ...declared.slice(0, maxDeclared).map((need) => `${needTitle(need)} is ${[...need.reasons][0]}`),
      ...(more > 0 ? [`it has ${pluralize(more, 'more declared connection')}`] : []),
      ...new Set(declared.flatMap((need) => sideEffectsOf(assessed, need))),
      describeReach(assessed, owner, hasCalls),
      ...(secrets.length === 0 ? [] : [`Portolan cannot read the addresses in Secrets: ${joinWithLimit(secrets, 5)}`]),
      trial === undefined ? 'a trial records what it really calls' : 'until its trial ends, every call works',
    ],
    connections: declared,
    parts: [],
    adds: 'current',
  }
}

/** A workload that is not deployed yet is only among the objects of the repository. */
function workloadOf({ context, later = [] }: Assessed, owner: PodOwner): Workload | undefined {
  return [...later, context.cluster]
    .map(({ workloads }) => workloads.get(printOwner(owner)))
    .find((one) => one !== undefined)
}

function secretSettingsOf(assessed: Assessed, owner: PodOwner): readonly string[] {
  const uses = workloadOf(assessed, owner)?.settings?.configMaps ?? []
  return [...new Set(uses.flatMap(({ isSecret, name, variable }) => (isSecret ? (variable ?? `all of ${name}`) : [])))]
}

function trialCommand(assessed: Assessed, owner: PodOwner): string {
  const isDeployed = assessed.context.cluster.workloads.has(printOwner(owner))
  // The file of a chart or a base lacks the namespace and the labels that its pods will have.
  const manifest = assessed.parsed.rendering ? 'RENDERED_MANIFEST' : workloadOf(assessed, owner)?.meta.origin.file
  const file = isDeployed || workloadOf(assessed, owner) === undefined ? undefined : manifest
  const subject = `${owner.namespace}/${owner.kind.toLowerCase()}/${owner.name}`
  return `${shellCommand`portolan policy trial ${subject}`}${file === undefined ? '' : shellCommand` --from ${file}`} | kubectl apply -f -`
}

function describeReach({ policyIndex, endpointOf, newcomer }: Assessed, owner: PodOwner, hasCalls: boolean): string {
  const [own, general] = [endpointOf(owner), newcomer].map(
    ({ of }) => policiesSelecting(policyIndex, 'egress', of).rules.length,
  )
  if (hasCalls) return 'only its declared connections will work, and any other call fails'
  return `it declares no call, so it will reach only ${own === general ? 'DNS' : 'what the rules for its labels allow'}`
}
