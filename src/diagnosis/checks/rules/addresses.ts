/** Reports the addresses in a workload's variables, arguments, ConfigMaps and `serviceName` that do not work. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { connectionsOf } from '#diagnosis/checks/breaks'
import type { Proof } from '#diagnosis/checks/fault'
import type { Denial, DependencyFault, Resolution } from '#diagnosis/dependencies/dependency'
import { describeBlockedQuery, describeOutcome, type OutcomeText } from '#diagnosis/dependencies/describe-outcome'
import { isCallToReplica, namesOwnService } from '#diagnosis/dependencies/own-service'
import { describeWorkloadOf, type PodSet, stateOfPods } from '#diagnosis/dependencies/pod-sets'
import { externalDenialOf } from '#diagnosis/dependencies/resolve-external'
import { deniedBackends } from '#diagnosis/dependencies/stages/policy'
import { provenFailures } from '#diagnosis/dependencies/stated-calls'
import { policyClosedTo } from '#diagnosis/dependencies/unseen-pods'
import { servicesSelecting } from '#objects/model/cluster-index'
import { keyOf, refOf } from '#objects/model/meta'
import { podConfigMaps } from '#objects/model/pod-settings'
import { isHeadless, type Service } from '#objects/model/service'
import { type Fault, placeOf, withDoubt } from '../fault'
import { isFailing, lostBackends } from '../pod-causes'
import { defineRule } from '../rule'
import { completenessIn, denialProof, resolutionsIn, type Scope } from '../scope'
import { alternativesOf, weighAbsentService } from '../weigh-reference'

export const addressCodes = {
  'check.dependency-missing': {
    severity: 'info',
    meaning:
      'A variable, an argument, a mounted ConfigMap or serviceName names a Service that is not in the input. An error or a warning if the input suggests a rename or a typo, or is complete and shows that the Service is needed.',
    fix: 'Correct the name, or add the Service. Nothing is needed if another repository supplies it.',
  },
  'check.dependency-port-missing': {
    severity: 'error',
    meaning:
      'A variable, an argument or a mounted ConfigMap of a workload names a port that the Service does not have.',
    fix: 'Use a port of the Service, or add this port to it.',
  },
  'check.dependency-blocked': {
    severity: 'error',
    meaning:
      'Network policy or the mesh denies a declared call: to a Service, a name or an address in a variable, an argument or a ConfigMap of a workload, or a scrape by Prometheus.',
    fix: 'Allow the connection in both directions’ policies, or remove the setting.',
  },
  'check.dependency-unresolved': {
    severity: 'error',
    meaning:
      'A name in a workload does not resolve as intended: the cluster has another domain, the pods do not use cluster DNS, a variable in the name is defined too late, or a StatefulSet has the wrong serviceName or no headless Service.',
    fix: 'Correct the domain, dnsPolicy, serviceName or clusterIP.',
  },
  'check.dependency-proxied': {
    severity: 'info',
    meaning: 'A workload sets HTTP_PROXY or HTTPS_PROXY, and NO_PROXY does not cover a Service that it calls.',
    fix: 'Add the host to NO_PROXY.',
  },
} as const

export const addressesRule = defineRule({
  codes: addressCodes,
  kinds: [podConfigMaps],
  *run(scope) {
    const resolutions = resolutionsIn(scope)
    const externalDenial = memoize((resolution: Resolution) => ({
      denial: externalDenialOf(scope.context, resolution),
    }))
    const proven = provenFailures(
      scope.context,
      resolutions,
      (one) => one.outcome.kind === 'denied' || (one.blockedQuery ?? externalDenial(one).denial) !== undefined,
    )
    for (const resolution of resolutions) {
      const { client, from, path, doubt } = resolution.dependency
      if (client.kind !== 'workload') continue
      const { workload } = client
      yield* proxyNotes(resolution)
      const isProven = proven.has(resolution)
      const isChecked = isProven || doubt === undefined
      const denial = isProven ? externalDenial(resolution).denial : undefined
      const faults = [
        // A policy that allows no egress at all also denies the connection, which says more.
        isChecked && !denial ? blockedQuery(scope, resolution) : undefined,
        denial && deniedExternalCall(scope, resolution, denial),
        faultOfAddress(scope, resolution, workload, isProven),
      ]
      for (const fault of faults) {
        if (fault === undefined) continue
        const proof = doubt === 'idle' ? 'possible' : withDoubt(fault.proof, doubt === 'in-text' && !isProven)
        const isFatal = proof !== 'possible' && doubt !== 'discovery' && isFailing(workload)
        const subject = printRef(refOf(workload.meta))
        yield {
          ...placeOf(from, path),
          breaks: [connectionsOf(resolution)],
          ...fault,
          code: fault.code as keyof typeof addressCodes,
          ...((fault.object ?? from).kind === 'Pod' && { subject: describeWorkloadOf(workload.meta) }),
          proof,
          affects: (fault.object ?? from).kind === workload.meta.kind ? [] : [subject],
          ...(isFatal && {
            evidence: [`no pod of ${subject} becomes ready, probably for this reason`],
            explains: lostBackends(scope.context.cluster, workload),
          }),
        }
      }
    }
  },
})

/** Puts the setting and its address before the fault. */
function inSetting({ dependency: { path, portPath, target, port }, name }: Resolution, text: OutcomeText): OutcomeText {
  const address = typeof target === 'string' ? target : `Service ${name && keyOf(name)}`
  const settings = portPath === undefined ? `${path} refers` : `${path} and ${portPath} refer`
  return { ...text, message: `${settings} to ${address}${port === undefined ? '' : `:${port}`}, but ${text.message}` }
}

/** Only a note, because some clients ignore the proxy variables. */
function proxyNotes({ dependency, service }: Resolution): readonly Fault<'check.dependency-proxied'>[] {
  const { from, path, target, proxyVariable, doubt } = dependency
  if (proxyVariable === undefined || service === undefined || doubt !== undefined) return []
  return [
    {
      code: 'check.dependency-proxied',
      title: 'The request goes to a proxy',
      ...placeOf(from, path),
      message: `${path} refers to Service ${keyOf(service.meta)}, but NO_PROXY does not cover ${target}, so most clients send the request to the proxy in ${proxyVariable}`,
      hint: `add ${target} to NO_PROXY`,
      proof: 'possible',
    },
  ]
}

function blockedQuery(scope: Scope, resolution: Resolution): Fault | undefined {
  const { blockedQuery: denial, outcome } = resolution
  if (denial === undefined || (!denial.isOnlyOmitted && outcome.kind === 'denied')) return undefined
  const isGuess = outcome.kind === 'external' && !denial.isOnlyOmitted
  return {
    ...inSetting(resolution, describeBlockedQuery(resolution, denial)),
    proof: isGuess ? 'possible' : denialProof(scope.context).proof,
    breaks: [connectionsOf(resolution, 'name')],
    seenIn: 'client',
  }
}

function deniedExternalCall({ context }: Scope, resolution: Resolution, denial: Denial): Fault {
  return {
    ...inSetting(resolution, describeOutcome(resolution, denial)),
    proof: denialProof(context).proof,
    breaks: [connectionsOf(resolution, 'policy')],
    seenIn: 'client',
  }
}

function faultOfAddress(scope: Scope, resolution: Resolution, workload: PodSet, isProven: boolean): Fault | undefined {
  const { dependency, outcome, name: service } = resolution
  const { path, doubt, target, laterVariable, proxyVariable } = dependency
  if (laterVariable !== undefined)
    return {
      code: 'check.dependency-unresolved',
      message: `${path} refers to the literal host ${target}: Kubernetes expands only the variables that are defined earlier, and ${laterVariable} is defined later`,
      hint: `move ${laterVariable} above ${path} in env`,
      cause: { kind: 'field', object: refOf(workload.meta), path: laterVariable },
      proof: 'likely',
      isMismatch: true,
      isFatalIfNeeded: true,
      breaks: [connectionsOf(resolution, 'name')],
    }
  if (service === undefined) return undefined
  const key = keyOf(service)
  const completeness = completenessIn(scope, 'Service', service.namespace)
  const own = (): readonly Service[] => servicesSelecting(scope.context.cluster, workload)
  const isOwn = (): boolean => namesOwnService(scope.context.cluster, resolution)
  const worded = (fault: DependencyFault): OutcomeText => inSetting(resolution, describeOutcome(resolution, fault))
  const denied = (denial: Denial, proof: Proof): Fault => ({
    ...worded(denial),
    ...(doubt === undefined && placeOf(workload.meta)),
    // A request that a proxy carries does not need the direct connection.
    proof: withDoubt(proof, proxyVariable !== undefined),
    seenIn: 'client',
  })
  switch (outcome.kind) {
    case 'no-service': {
      // Many StatefulSets need no pod DNS names, so an absent `serviceName` is a mistake only if a headless Service selects the pods.
      const headless = doubt === 'discovery' ? own().find(isHeadless) : undefined
      const { proof, evidence } =
        doubt !== 'discovery'
          ? weighAbsentService(scope, resolution, service)
          : headless === undefined
            ? ({ proof: 'possible', evidence: undefined } as const)
            : ({ proof: 'likely', evidence: `its pods get no DNS names in Service ${keyOf(headless.meta)}` } as const)
      const message = `${path} refers to Service ${key}, which ${completeness === 'complete' ? 'does not exist' : 'is not in the input'}${evidence === undefined ? '' : `; ${evidence}`}`
      return { ...describeOutcome(resolution, outcome), message, proof }
    }
    case 'no-cluster-dns':
      // A program can query the cluster's DNS server itself, and ready pods suggest that it does.
      return {
        ...worded(outcome),
        isMismatch: true,
        proof:
          stateOfPods(workload.pods) === 'ready' && workload.template.spec.dnsPolicy !== 'None'
            ? 'possible'
            : 'certain',
      }
    // A list of peers can name replicas that do not exist yet.
    case 'no-replica':
      return {
        ...worded(outcome),
        proof: completenessIn(scope, 'Pod', service.namespace) === 'complete' ? 'likely' : 'possible',
      }
    case 'alias-loop':
    case 'wrong-domain':
    case 'no-pod-name':
    case 'not-headless':
    case 'untranslated-port':
      return { ...worded(outcome), isMismatch: true, proof: 'certain' }
    case 'no-port': {
      // A file that also has a working port keeps the other for a feature that is off, such as TLS.
      const isSpare = alternativesOf(scope, resolution).some(
        (one) => one.service === resolution.service && one.outcome.kind === 'ok' && one.dependency.port !== undefined,
      )
      return { ...worded(outcome), isMismatch: true, proof: isOwn() || isSpare ? 'possible' : 'certain' }
    }
    case 'denied':
      if (isOwn() && !isCallToReplica(scope.context.cluster, resolution)) return undefined
      return isProven ? denied(outcome, denialProof(scope.context).proof) : undefined
    case 'no-backends':
    case 'unknown': {
      const isChecked = doubt === undefined
      const policy = isChecked && resolution.service && policyClosedTo(scope.context, resolution.service, workload)
      if (!policy) return undefined
      const reason = `${printRef(policy)} selects the pods of that Service, and no rule allows this client`
      const fix = `in ${printRef(policy)}, allow ingress from ${printRef(refOf(workload.meta))}`
      return {
        ...denied({ kind: 'denied', direction: 'ingress', policy, reason, fix }, 'likely'),
        breaks: [connectionsOf(resolution, 'policy')],
      }
    }
    case 'ok': {
      const closed = doubt === undefined ? deniedBackends(resolution) : []
      const [first] = closed
      if (first !== undefined)
        return {
          ...denied({ ...first.denial, reason: `some connections fail: ${first.denial.reason}` }, 'likely'),
          breaks: closed.map(({ backend }) => ({
            ...connectionsOf(resolution, 'policy'),
            ...(backend && { backend }),
          })),
        }
      // Many StatefulSets name an ordinary Service and work, so only a Service that is meant for discovery is reported.
      if (doubt !== 'discovery' || !/headless|(?:^|-)hl$/.test(service.name)) return undefined
      if (resolution.service === undefined || isHeadless(resolution.service)) return undefined
      // Only the name of the Service suggests that a program needs the addresses of the pods.
      return {
        code: 'check.dependency-unresolved',
        message: `Service ${key} is not headless, so its name resolves to one virtual IP instead of the pods`,
        hint: 'set clusterIP: None in the Service',
        cause: { kind: 'no-name', service },
        isMismatch: true,
        proof: 'likely',
      }
    }
    default:
      return undefined
  }
}
