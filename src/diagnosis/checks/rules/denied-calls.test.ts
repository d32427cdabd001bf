import { ruleTable } from '../../../../test/support/rule-table'
import { admit, egress, manifest, service, toApp, toDns, workload } from '../../../../test/support/shop-objects'
import { deniedCallsRule } from './denied-calls'

const api = [workload('api'), service('api', { clusterIP: '10.96.0.80' })]
const calling = (url: string) => workload('web', { env: { API_URL: url } })
const prometheus = workload('prometheus', { labels: { app: 'prometheus', 'app.kubernetes.io/name': 'prometheus' } })
const monitor = manifest('monitoring.coreos.com/v1', 'PodMonitor', 'api', {
  spec: { selector: { matchLabels: { app: 'api' } }, podMetricsEndpoints: [{ targetPort: 8080 }] },
})
const blocked = 'error check.dependency-blocked'

ruleTable(deniedCallsRule, [
  [
    'a denied ClusterIP',
    [api, calling('http://10.96.0.80'), admit('api', 'other')],
    [`${blocked} Deployment shop/web | policy from web to api:80`],
  ],
  ['an allowed ClusterIP', [api, calling('http://10.96.0.80'), admit('api', 'web')], []],
  [
    'a denied external address',
    [calling('redis://198.51.100.9'), egress('web', toDns)],
    [`${blocked} Deployment shop/web | policy from web to 198.51.100.9:6379`],
  ],
  ['a public address that can be a link', [calling('https://81.2.69.9'), egress('web', toDns)], []],
  [
    'a private address, which can be a Service that the manifests lack',
    [calling('https://10.100.7.7'), egress('web', toDns, toApp('api'))],
    ['info check.dependency-blocked Deployment shop/web | policy from web to 10.100.7.7:443'],
  ],
  ['a loopback address', [calling('http://127.0.0.1:9000'), egress('web', toDns)], []],
  ['a denied scrape', [api, prometheus, monitor, admit('api', 'other')], [`${blocked} PodMonitor shop/api`]],
  ['an allowed scrape', [api, prometheus, monitor, admit('api', 'prometheus')], []],
  ['a monitor without a Prometheus in the input', [api, monitor, admit('api', 'other')], []],
])
