/** Finds out from the API server's message which kind of rule has refused an object, and what helps against it. */

import { apiErrorOf } from '../cluster/client'

export type Refusal = {
  readonly kind:
    | 'pod-security'
    | 'security-context-constraint'
    | 'autopilot'
    | 'quota'
    | 'limit-range'
    | 'webhook-unavailable'
    | 'admission-rule'
    | 'role'
    | 'other'
  /** The server's own words, on one line. */
  readonly message: string
  /** The name of the quota, the policy or the webhook. */
  readonly rule: string | undefined
}

/** Only the message tells the admission plugins apart. The first match wins, because GKE's Warden is a webhook too. */
const patterns: readonly (readonly [Refusal['kind'], RegExp])[] = [
  // Kubernetes 1.34, staging/src/k8s.io/pod-security-admission/admission/admission.go
  ['pod-security', /is forbidden: violates PodSecurity "/],
  // openshift/apiserver-library-go, pkg/securitycontextconstraints/sccadmission/admission.go
  ['security-context-constraint', /unable to validate against any security context constraint/],
  ['autopilot', /\[denied by (autogke-[\w-]+)\]/],
  // Kubernetes 1.34, staging/src/k8s.io/apiserver/pkg/admission/plugin/
  ['admission-rule', /(ValidatingAdmissionPolicy '[^']+')/],
  ['admission-rule', /(admission webhook "[^"]+") denied the request/],
  ['webhook-unavailable', /failed calling (webhook "[^"]+")/],
  ['quota', /(?:exceeded|failed|status unknown for) quota: ([a-z\d][-a-z\d.]*)/],
  // Kubernetes 1.34, plugin/pkg/admission/limitranger/admission.go
  ['limit-range', /(?:usage|limit to request ratio) per (?:Container|Pod) is /],
  ['role', /User ".*" cannot \w+ resource "/],
]

export function parseRefusal(message: string): Refusal {
  for (const [kind, pattern] of patterns) {
    const match = pattern.exec(message)
    if (match !== null) return { kind, message, rule: match[1] }
  }
  return { kind: 'other', message, rule: undefined }
}

/** Rethrows an error that is no response of the API server, such as a lost connection. */
export function refusalOfError(error: unknown): Refusal {
  const problem = apiErrorOf(error)
  if (problem?.status === undefined || problem.status === 401) throw error
  return parseRefusal(problem.serverMessage ?? problem.fact)
}

/** Undefined if the exec has failed for a reason that can pass, such as a kubelet that is unreachable. */
export function parseExecRefusal(message: string | undefined): Refusal | undefined {
  const refusal = parseRefusal(message ?? '')
  return refusal.kind === 'other' || refusal.kind === 'webhook-unavailable' ? undefined : refusal
}

/** The remedy for any object. `subject` is what the rule has to admit, such as `the test pods in namespace shop`. */
export function generalRemedyOf({ kind, rule }: Refusal, subject: string): string {
  switch (kind) {
    case 'quota':
      return `Ask an administrator to make room in the ResourceQuota ${rule} for ${subject}.`
    case 'limit-range':
      return `Ask an administrator for a LimitRange that admits ${subject}.`
    case 'webhook-unavailable':
      return `The ${rule} does not respond. Try again, or ask an administrator to repair it.`
    case 'role':
      return 'Ask an administrator for this permission.'
    case 'admission-rule':
      return `Ask an administrator to exempt ${subject} from the ${rule}.`
    default:
      return `Ask an administrator to admit ${subject}.`
  }
}
