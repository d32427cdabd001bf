import { ruleTable } from '../../../../test/support/rule-table'
import { ingress, policy, service, workload } from '../../../../test/support/shop-objects'
import { closedProxiesRule } from './closed-proxies'

const args = ['/nginx-ingress-controller', '--ingress-class=nginx']
const local = { type: 'LoadBalancer', externalTrafficPolicy: 'Local' }

/** Manifests show no address to trace. test/check/urls-agree.test.ts has running clusters. */
const admitting = (peer: object, spec: object = { type: 'LoadBalancer' }) => [
  workload('api'),
  service('api'),
  ingress('shop', 'api'),
  workload('edge/proxy', { container: { args } }),
  service('edge/proxy', spec),
  policy('edge/proxy', { podSelector: {}, ingress: [{ from: [peer] }] }),
]

ruleTable(closedProxiesRule, [
  [
    'a controller that admits only pods',
    admitting({ namespaceSelector: {} }),
    ['warning check.proxy-blocked Service edge/proxy | policy from some to proxy:80'],
  ],
  [
    'the same behind a load balancer that no node masquerades',
    admitting({ namespaceSelector: {} }, local),
    ['error check.proxy-blocked Service edge/proxy | policy from some to proxy:80'],
  ],
  ['a controller that admits a range', admitting({ ipBlock: { cidr: '81.2.69.0/24' } }, local), []],
  ['a controller that admits a private network', admitting({ ipBlock: { cidr: '10.0.0.0/16' } }), []],
  [
    'a controller that only a tunnel in the cluster calls',
    admitting({ namespaceSelector: {} }, { type: 'ClusterIP' }),
    [],
  ],
])
