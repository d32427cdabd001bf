import { describe, expect, test } from 'vitest'
import { type Directory, emptyDirectory, type KnownPod } from '#flows/directory'
import { namespaceLabelsOfIdentity } from '#flows/identity-labels'
import { parseInstant } from '#flows/instant'
import type { ObservedFlow, ObservedPeer } from '#flows/observed-flow'
import { ciliumSemantics } from '#network/cilium/policy/semantics'
import { kubernetesSemantics } from '#network/policy/evaluate/kubernetes-semantics'
import { preparePolicies } from '#network/policy/evaluate/prepare-policies'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { directory, knownPod, knownService, observed } from '../../../../test/support/observed'
import { auditFlows, buildAuditReport, evaluateFlow, type RunningAudit, startAudit } from './audit'

const at = (text: string): number => parseInstant(text) ?? Number.NaN

function start(yaml: string, known: Directory = emptyDirectory, semantics: 'k8s' | 'cilium' = 'k8s'): RunningAudit {
  const { value: cluster } = parseCluster(yaml)
  const own = semantics === 'k8s' ? kubernetesSemantics : ciliumSemantics(cluster)
  return startAudit(preparePolicies(cluster, { semantics: own }), known)
}

const peerPod: ObservedPeer = {
  kind: 'pod',
  namespace: 'shop',
  name: 'frontend-1',
  uid: 'f-1',
  workload: { kind: 'Deployment', name: 'frontend' },
  labels: { app: 'frontend' },
}

function flow(words: Partial<ObservedFlow> = {}): ObservedFlow {
  return {
    firstSeen: at('2026-07-23T10:00:00'),
    lastSeen: at('2026-07-23T10:00:00'),
    hits: 1,
    pod: {
      namespace: 'shop',
      name: 'db-0',
      uid: 'db-0',
      address: '10.244.1.30',
      workload: { kind: 'StatefulSet', name: 'db' },
      labels: { app: 'db' },
    },
    direction: 'INGRESS',
    protocol: 'TCP',
    ownPort: 3306,
    peerAddress: '10.244.1.11',
    peerPort: 0,
    decision: 'ALLOW',
    peer: peerPod,
    outcome: { kind: 'resolved' },
    ...words,
  }
}

const policy = (rules: string): string => `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: db, namespace: shop }
spec:
  podSelector: { matchLabels: { app: db } }
  policyTypes: [Ingress]
  ingress:
${rules}`
const fromFrontend = policy('  - from: [{ podSelector: { matchLabels: { app: frontend } } }]')
const kindOf = (audit: RunningAudit, one: ObservedFlow): string => evaluateFlow(audit.evaluator, one).kind
const nobody = {
  peer: null,
  outcome: { kind: 'rejected', reason: 'started-after', nearest: { kind: 'pod', namespace: 'shop', name: 'x' } },
} as const

describe('audits use the peer that was stored with the flow', () => {
  test('a policy that allows app=frontend allows a flow whose stored peer is a frontend pod', () => {
    expect(kindOf(start(fromFrontend), flow())).toBe('allowed')
  })

  test.each(['k8s', 'cilium'] as const)(
    'the namespace labels of a Hubble flow apply unless the objects have that namespace (%s)',
    (semantics) => {
      const namespaceLabels = namespaceLabelsOfIdentity(['k8s:io.cilium.k8s.namespace.labels.purpose=preview'])
      const call = flow({ peer: { ...peerPod, namespace: 'pr-1', namespaceLabels } })
      const fromPreviews = policy('  - from: [{ namespaceSelector: { matchLabels: { purpose: preview } } }]')
      const relabeled = `${fromPreviews}\n---\n{ apiVersion: v1, kind: Namespace, metadata: { name: pr-1 } }`
      expect(kindOf(start(fromPreviews, emptyDirectory, semantics), call)).toBe('allowed')
      expect(kindOf(start(relabeled, emptyDirectory, semantics), call)).toBe('denied')
    },
  )

  test('the current owner of the address does not affect the verdict', () => {
    const today = {
      namespace: 'shop',
      name: 'other',
      uid: 'o',
      labels: { app: 'other' },
      addresses: ['10.244.1.11'],
    } as unknown as KnownPod
    expect(kindOf(start(fromFrontend, { ...emptyDirectory, pods: [today] }), flow())).toBe('allowed')
  })

  test('an unattributed peer matches ipBlock rules but not pod selectors', () => {
    expect(kindOf(start(fromFrontend), flow(nobody))).toBe('denied')
    expect(kindOf(start(policy('  - from: [{ ipBlock: { cidr: 10.244.1.0/24 } }]')), flow(nobody))).toBe('allowed')
  })

  test('a peer pod without stored labels does not match a pod selector', () => {
    expect(kindOf(start(fromFrontend), flow({ peer: { ...peerPod, labels: null } }))).toBe('denied')
  })

  test('in Cilium, a CIDR matches an unattributed peer but not a pod', () => {
    const rule = (from: string): string => `
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: { name: db, namespace: shop }
spec:
  endpointSelector: { matchLabels: { app: db } }
  ingress: [${from}]`
    const byRange = start(rule('{ fromCIDR: [10.244.1.0/24] }'), emptyDirectory, 'cilium')
    expect([kindOf(byRange, flow()), kindOf(byRange, flow(nobody))]).toEqual(['denied', 'allowed'])
    const byLabel = start(rule('{ fromEndpoints: [{ matchLabels: { app: frontend } }] }'), emptyDirectory, 'cilium')
    expect([kindOf(byLabel, flow()), kindOf(byLabel, flow(nobody))]).toEqual(['allowed', 'denied'])
  })

  test('the policies of both ends apply, whichever end recorded the flow', () => {
    const closed =
      'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: { name: front, namespace: shop }\nspec: { podSelector: { matchLabels: { app: frontend } }, policyTypes: [Egress] }'
    const verdict = evaluateFlow(start(closed).evaluator, flow())
    expect(verdict).toMatchObject({
      kind: 'denied',
      denials: [{ direction: 'egress', subject: 'shop/Deployment/frontend', other: 'shop/StatefulSet/db', port: 3306 }],
    })
  })

  test('a flow to a Service is evaluated at its backends’ port', () => {
    const known: Directory = {
      ...emptyDirectory,
      services: [
        {
          namespace: 'shop',
          name: 'db',
          uid: null,
          addresses: ['10.96.1.30'],
          selector: { app: 'db' },
          ports: [{ protocol: 'TCP', port: 80, targetPort: 3306, nodePort: 0 }],
          endpoints: [],
          createdAt: null,
          deletedAt: null,
        },
      ],
    }
    const own = {
      ...flow().pod,
      name: 'frontend-1',
      uid: 'f-1',
      workload: null,
      labels: { app: 'frontend' },
      address: '10.244.1.11',
    }
    const toService = flow({
      pod: own,
      direction: 'EGRESS',
      peerAddress: '10.96.1.30',
      peerPort: 80,
      peer: { ...peerPod, kind: 'service', name: 'db', uid: null, labels: null, workload: null },
    })
    const onPort = (port: number): string => policy(`  - ports: [{ port: ${port} }]`)
    expect(kindOf(start(onPort(3306), known), toService)).toBe('allowed')
    expect(kindOf(start(onPort(80), known), toService)).toBe('denied')
  })
})

describe('a flow to port 80 of a Service', () => {
  const rules = [
    '[{ ports: [{ port: 80 }] }]',
    '[{ ports: [{ port: 8080 }] }]',
    '[{ ports: [{ port: http }] }]',
    '[{}]',
    '[]',
  ]
  const egress = (rule: string) => policy(`    ${rule}`).replace('Ingress', 'Egress').replace('ingress', 'egress')
  const services = [knownService({ ports: [{ protocol: 'TCP', port: 80, targetPort: 'http', nodePort: 0 }] })]
  const named = { services, pods: [knownPod()] }
  const declared = {
    services,
    pods: [
      knownPod({ ports: [] }),
      knownPod({ name: 'web-2', ports: [{ name: 'http', protocol: 'TCP', port: 8080 }] }),
    ],
  }
  const manual = { services: [knownService({ selector: null })] }
  const backend = { address: '10.244.1.11', port: 8080, namespace: null, name: null, workload: null }

  test.each([
    ['no spec', {}, {}, 'target-port target-port policy allowed denied'],
    ['no spec and a recorded backend', {}, { backend }, 'denied allowed policy allowed denied'],
    ['a named target port', named, {}, 'target-port target-port allowed allowed denied'],
    ['a named target port and a recorded backend', named, { backend }, 'denied allowed allowed allowed denied'],
    ['a target port that only one pod declares', declared, {}, 'denied allowed allowed allowed denied'],
    ['no selector', manual, {}, 'backends backends backends backends backends'],
    ['no selector and a recorded backend', manual, { backend }, 'denied allowed denied allowed denied'],
  ])(
    'a flow to a Service with %s is evaluated at the target port if that port is known',
    (_, known, detail, expected) => {
      const peer = { kind: 'service', name: 'web', labels: { app: 'web' } } as const
      const call = observed({ direction: 'EGRESS', peerAddress: '10.96.1.20', peer, detail })
      const verdicts = rules.map((rule) => evaluateFlow(start(egress(rule), directory(known)).evaluator, call))
      expect(verdicts.map((one) => (one.kind === 'unknown' ? one.reason : one.kind)).join(' ')).toBe(expected)
    },
  )
})

describe('unknown verdicts are listed separately with a reason', () => {
  const reasonOf = (audit: RunningAudit, one: ObservedFlow): string => {
    const verdict = evaluateFlow(audit.evaluator, one)
    return verdict.kind === 'unknown' ? `${verdict.reason}: ${verdict.sentence}` : verdict.kind
  }

  test('a flow is unknown if it has no port, uses ICMP, or lacks the pod’s labels', () => {
    const audit = start(fromFrontend)
    expect(reasonOf(audit, flow({ ownPort: 0 }))).toBe('no-port: the flow has no destination port')
    expect(reasonOf(audit, flow({ protocol: 'ICMP' }))).toBe('protocol: ICMP has no ports')
    expect(reasonOf(audit, flow({ pod: { ...flow().pod, uid: 'gone', labels: null } }))).toContain(
      'labels: the labels of shop/db-0 are missing',
    )
  })

  test('a flow from a pod without a namespace is unknown', () => {
    const audit = start(fromFrontend)
    const nowhere = flow({ pod: { ...flow().pod, uid: null, namespace: null } })
    expect(reasonOf(audit, nowhere)).toBe(
      'namespace: the namespace of pod db-0 is missing, so its policies are unknown; record pod.namespace with the flow',
    )
    auditFlows(audit, [nowhere])
    expect(buildAuditReport(audit).unknowns).toMatchObject([{ examples: [{ pod: 'db-0 (unknown namespace)' }] }])
  })

  test('a policy that selects on a label that flows do not store gives unknown', () => {
    const byHash = policy('  - from: [{ podSelector: { matchLabels: { pod-template-hash: abc } } }]')
    expect(reasonOf(start(byHash), flow())).toBe(
      'labels: NetworkPolicy shop/db selects by pod-template-hash, which flows do not keep',
    )
    const elsewhere = byHash.replace('namespace: shop', 'namespace: elsewhere')
    expect(reasonOf(start(elsewhere), flow())).toBe('allowed')
  })

  test('a named port on a pod with unknown ports gives unknown', () => {
    const byName = policy('  - ports: [{ port: mysql }]')
    expect(reasonOf(start(byName), flow())).toContain('policy: a rule of NetworkPolicy shop/db names a port')
    const workload = { kind: 'StatefulSet', namespace: 'shop', name: 'db', labels: { app: 'db' }, isHostNetwork: false }
    const known = (port: number): Directory => ({
      ...emptyDirectory,
      workloads: [{ ...workload, ports: [{ name: 'mysql', protocol: 'TCP', port }] }],
    })
    expect(reasonOf(start(byName, known(3306)), flow())).toBe('allowed')
    expect(reasonOf(start(byName, known(3307)), flow())).toBe('denied')
  })

  test('a namespace selector gives unknown when the Namespace object is missing', () => {
    const byTeam = policy('  - from: [{ namespaceSelector: { matchLabels: { team: a } } }]')
    expect(reasonOf(start(byTeam), flow({ peer: { ...peerPod, namespace: 'front' } }))).toContain(
      'the labels of front are not known',
    )
    const there = `${byTeam}\n---\napiVersion: v1\nkind: Namespace\nmetadata: { name: front, labels: { team: a } }`
    expect(reasonOf(start(there), flow({ peer: { ...peerPod, namespace: 'front' } }))).toBe('allowed')
  })

  test('a pod’s traffic to itself is not subject to policy', () => {
    expect(reasonOf(start(policy('  []')), flow({ peerAddress: '10.244.1.30' }))).toBe('allowed')
  })
})

describe('the audit report', () => {
  const flows = [
    flow({ hits: 4 }),
    flow({ ...nobody, hits: 3, lastSeen: at('2026-07-23T11:00:00') }),
    flow({ ...nobody, hits: 1, ownPort: 33060 }),
    flow({ ...nobody, decision: 'DROP' }),
    flow({ ownPort: 0 }),
  ]

  test('the report counts flows and connections by workload and port, by policy and by peer', () => {
    const report = buildAuditReport(auditFlows(start(fromFrontend), flows))
    expect(report).toMatchObject({
      all: { flows: 5, hits: 10 },
      dropped: { flows: 1, hits: 1 },
      allowed: { flows: 1, hits: 4 },
      denied: { flows: 2, hits: 4 },
      unknown: { flows: 1, hits: 1 },
      policies: [{ object: { kind: 'NetworkPolicy', name: 'db' }, flows: 2, hits: 4 }],
      offenders: [{ peer: '10.244.1.11 (unattributed)', flows: 2, hits: 4 }],
    })
    expect(report.groups.map(({ subject, direction, port, hits }) => [subject, direction, port, hits])).toEqual([
      ['shop/StatefulSet/db', 'ingress', 3306, 3],
      ['shop/StatefulSet/db', 'ingress', 33060, 1],
    ])
    expect(report.groups[0]?.examples).toEqual([
      {
        time: at('2026-07-23T11:00:00'),
        pod: 'shop/db-0',
        peer: '10.244.1.11 (unattributed)',
        peerAddress: '10.244.1.11',
        direction: 'INGRESS',
        hits: 3,
      },
    ])
  })

  test('the report does not depend on the order or batching of flows', () => {
    const many = Array.from({ length: 30 }, (_, number) =>
      flow({ ...nobody, lastSeen: at('2026-07-23T10:00:00') + (number % 7), hits: number + 1 }),
    )
    const whole = buildAuditReport(auditFlows(start(fromFrontend), many))
    let audit = start(fromFrontend)
    for (const one of many.toReversed()) audit = auditFlows(audit, [one])
    expect(buildAuditReport(audit)).toEqual(whole)
    expect(whole.groups[0]?.examples).toHaveLength(3)
  })

  test('the report lists a policy that denies nothing, with zero counts', () => {
    const report = buildAuditReport(auditFlows(start(fromFrontend), [flow()]))
    expect(report.policies).toEqual([
      { object: { kind: 'NetworkPolicy', namespace: 'shop', name: 'db' }, flows: 0, hits: 0 },
    ])
  })

  test('the report distinguishes a deny rule from default deny', () => {
    const deny = `
apiVersion: policy.networking.k8s.io/v1alpha1
kind: AdminNetworkPolicy
metadata: { name: no-frontend }
spec:
  priority: 10
  subject: { namespaces: {} }
  ingress: [{ action: Deny, from: [{ pods: { namespaceSelector: {}, podSelector: { matchLabels: { app: frontend } } } }] }]`
    const { groups } = buildAuditReport(auditFlows(start(deny), [flow()]))
    expect(groups).toMatchObject([{ isByRule: true, policies: [{ kind: 'AdminNetworkPolicy', name: 'no-frontend' }] }])
  })
})
