/** Words the refusal of an object of `policy verify`, with the remedy that fits the rule. */

import { Failure } from '#base/failure'
import { testNamespacePrefix } from '#flows/packet-test'
import { generalRemedyOf, type Refusal } from '../own-pods/refusal'

export type TestPlace = {
  readonly namespace: string
  /** False if the user has named the namespace. */
  readonly isOwnNamespace: boolean
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
}

export function explainNamespaceRefusal(refusal: Refusal): Failure {
  return failureOf("the cluster refuses the test's namespace:", refusal, [
    generalRemedyOf(refusal, `the namespaces ${testNamespacePrefix}*`),
    'Or run the test in an existing namespace with -n NAMESPACE.',
  ])
}

export function explainTestRefusal(
  refusal: Refusal,
  refused: 'Job' | 'NetworkPolicies' | 'pods' | 'exec',
  place: TestPlace,
): Failure {
  const { namespace } = place
  const headline =
    refused === 'exec'
      ? `the cluster refuses exec into the test's pods in namespace ${namespace}:`
      : `namespace ${namespace} does not admit the test's ${refused}:`
  return failureOf(headline, refusal, remedyOf(refusal, refused, place))
}

function remedyOf(refusal: Refusal, refused: string, place: TestPlace): readonly string[] {
  const { namespace, isOwnNamespace, clusterFlags } = place
  if (refusal.kind === 'security-context-constraint')
    return [
      'The pods run as the user 65532. Grant the constraint nonroot-v2 to their service account:',
      `  oc adm policy add-scc-to-user nonroot-v2 -z default -n ${isOwnNamespace ? 'NAMESPACE' : namespace}${clusterFlags}`,
      ...(isOwnNamespace ? ['Then run the test in that namespace with -n NAMESPACE.'] : []),
    ]
  const where = isOwnNamespace ? `in the namespaces ${testNamespacePrefix}*` : `in namespace ${namespace}`
  if (refusal.kind === 'quota' || refusal.kind === 'limit-range')
    return [
      generalRemedyOf(refusal, `${refused === 'pods' ? 'two test pods' : `the test's ${refused}`} ${where}`),
      'Or run the test in another namespace with -n NAMESPACE.',
    ]
  const objects = `${refused === 'exec' ? 'exec into the pods' : `the ${refused}`}${isOwnNamespace ? '' : ' portolan-verify-*'}`
  return [generalRemedyOf(refusal, `${objects} ${where}`)]
}

function failureOf(headline: string, { message }: Refusal, remedy: readonly string[]): Failure {
  return new Failure('cluster.refused', [headline, `  ${message}`, ...remedy].join('\n'))
}
