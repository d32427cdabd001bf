import { ruleTable } from '../../../../test/support/rule-table'
import {
  admit,
  alias,
  app,
  egress,
  manifest,
  namespace,
  policy,
  running,
  service,
  toApp,
  toDns,
  workload,
} from '../../../../test/support/shop-objects'
import { addressesRule } from './addresses'

const api = [workload('api'), service('api')]
const web = (url: string, options = {}) => workload('web', { env: { API_URL: url }, ...options })
const proxy = 'http://proxy.corp.example:3128'
const proxied = (list: string, url = 'http://api') =>
  workload('web', { env: { HTTP_PROXY: proxy, NO_PROXY: list, API_URL: url } })
const proxyNote = 'info check.dependency-proxied Deployment shop/web'
const runningWeb = (url: string, state: string, options = {}) =>
  running('web', { states: [state], env: { API_URL: url }, ...options })
const inFile = (text: string) => [
  manifest('v1', 'ConfigMap', 'settings', { data: { 'app.conf': text } }),
  workload('web', { pod: { volumes: [{ name: 'settings', configMap: { name: 'settings' } }] } }),
]
const database = (serviceName: string, spec = { clusterIP: 'None' }) => [
  workload('db', { kind: 'StatefulSet', spec: { serviceName } }),
  service('db', spec),
]
const corefile = manifest('v1', 'ConfigMap', 'kube-system/coredns', {
  data: { Corefile: '.:53 {\n kubernetes corp.internal\n}' },
})
const operated = [service('pg', { selector: { cluster: 'pg' } }), web('http://pg:80')]
const pgPolicy = (spec: object) => policy('pg', { podSelector: { matchLabels: { cluster: 'pg' } }, ...spec })

ruleTable(addressesRule, [
  ['an address that works', [api, web('http://api:80')], []],
  [
    'a variable that is defined after the address',
    [api, workload('web', { env: { API_URL: 'http://$(LATER):80', LATER: 'api' } })],
    ['warning check.dependency-unresolved Deployment shop/web | name from web to $(LATER):80'],
  ],
  [
    'a variable that is defined before it',
    [api, workload('web', { env: { A: 'api', API_URL: 'http://$(A):80' } })],
    [],
  ],
  ['NO_PROXY lacks the Service', [api, proxied('localhost,.svc')], [proxyNote]],
  ['NO_PROXY has the Service', [api, proxied('localhost, api')], []],
  ['NO_PROXY has its domain', [api, proxied('.svc', 'http://api.shop.svc')], []],
  ['NO_PROXY has every host', [api, proxied('*')], []],
  ['NO_PROXY has an unknown part', [api, proxied('$(MORE),localhost')], []],
  ['HTTP_PROXY does not apply to HTTPS', [api, proxied('localhost', 'https://api:80')], []],
  [
    'a ConfigMap can supply NO_PROXY',
    [
      api,
      workload('web', {
        env: { HTTP_PROXY: proxy, API_URL: 'http://api' },
        container: { envFrom: [{ configMapRef: { name: 'a' } }] },
      }),
    ],
    [],
  ],
  [
    'a denial of a request that a proxy can carry',
    [api, proxied('localhost'), admit('api', 'other')],
    [proxyNote, 'warning check.dependency-blocked Deployment shop/web | policy from web to api:80'],
  ],
  [
    'an absent Service may come from elsewhere',
    [api, web('http://search:80')],
    ['info check.dependency-missing Deployment shop/web | name from web to search:80'],
  ],
  [
    'an absent Service one letter from another',
    [api, web('http://apj:80')],
    ['error check.dependency-missing Deployment shop/web | name from web to apj:80'],
  ],
  [
    'an absent Service with the name of a workload',
    [workload('api'), web('http://api:80')],
    ['error check.dependency-missing Deployment shop/web | name from web to api:80'],
  ],
  [
    'an absent Service that exists in another namespace',
    [namespace('shop'), service('tools/api'), web('http://api:80')],
    ['warning check.dependency-missing Deployment shop/web | name from web to api:80'],
  ],
  [
    'an absent Service whose name has a prefix in the input',
    [workload('prod-api'), service('prod-api'), web('http://api:80')],
    ['warning check.dependency-missing Deployment shop/web | name from web to api:80'],
  ],
  [
    'an absent Service that another one extends',
    [api, web('http://api-v2:80')],
    ['warning check.dependency-missing Deployment shop/web | name from web to api-v2:80'],
  ],
  [
    'an absent Service in a complete input',
    [web('http://search:80')],
    ['info check.dependency-missing Deployment shop/web | name from web to search:80'],
    { completeness: 'complete' },
  ],
  [
    'an absent database in a complete input',
    [web('postgres://db:5432/shop')],
    ['error check.dependency-missing Deployment shop/web | name from web to db:5432'],
    { completeness: 'complete' },
  ],
  [
    'an absent full name in a complete input',
    [web('http://search.shop.svc:80')],
    ['error check.dependency-missing Deployment shop/web | name from web to search:80'],
    { completeness: 'complete' },
  ],
  [
    'an absent Service of a crashing client',
    [runningWeb('http://search:80', 'crashing'), service('web')],
    ['warning check.dependency-missing StatefulSet shop/web | name from web to search:80, pods to web'],
    { completeness: 'complete' },
  ],
  [
    'a port that the Service lacks',
    [api, web('http://api:81')],
    ['error check.dependency-port-missing Deployment shop/web | service from web to api:81'],
  ],
  [
    'a wrong port of a client that is scaled to zero',
    [api, web('http://api:81', { replicas: 0 })],
    ['info check.dependency-port-missing Deployment shop/web | service from web to api:81'],
  ],
  [
    'a wrong port of the own Service',
    [service('web'), web('http://web:81')],
    ['info check.dependency-port-missing Deployment shop/web | service from web to web:81'],
  ],
  [
    'a wrong port in a file',
    [api, inFile('upstream = http://api:81')],
    ['warning check.dependency-port-missing ConfigMap shop/settings | service from web to api:81'],
  ],
  [
    'a wrong port in a file that also has the right one',
    [api, inFile('a = http://api:81\nb = http://api:80')],
    ['info check.dependency-port-missing ConfigMap shop/settings | service from web to api:81'],
  ],
  [
    'a wrong port behind an alias',
    [api, alias('backend', 'api.shop.svc.cluster.local'), web('http://backend:81')],
    ['error check.dependency-port-missing Deployment shop/web | service from web to api:81'],
  ],
  [
    'two aliases that name each other',
    [alias('a', 'b.shop.svc.cluster.local'), alias('b', 'a.shop.svc.cluster.local'), web('http://a:80')],
    ['error check.dependency-unresolved Deployment shop/web | name from web to a:80'],
  ],
  [
    'the Service port of a headless Service',
    [workload('api'), service('api', { clusterIP: 'None' }), web('http://api:80')],
    ['error check.dependency-port-missing Deployment shop/web | service from web to api:80'],
  ],
  [
    'the default domain in a cluster with another',
    [api, corefile, web('http://api.shop.svc.cluster.local:80')],
    ['error check.dependency-unresolved Deployment shop/web | name from web to api:80'],
  ],
  [
    'a pod name below another Service',
    [database('peers'), web('http://db-0.db:8080')],
    [
      'warning check.dependency-missing StatefulSet shop/db | name from db to peers',
      'error check.dependency-unresolved Deployment shop/web | name from web to db:8080',
    ],
  ],
  [
    'a headless Service that is not the serviceName',
    [database('peers')],
    ['warning check.dependency-missing StatefulSet shop/db | name from db to peers'],
  ],
  [
    'a discovery Service that is not headless',
    [
      workload('db', { kind: 'StatefulSet', spec: { serviceName: 'db-headless' } }),
      service('db-headless', { selector: { app: 'db' } }),
    ],
    ['warning check.dependency-unresolved StatefulSet shop/db | service from db to db-headless'],
  ],
  [
    'a host-network client',
    [api, web('http://api:80', { pod: { hostNetwork: true } })],
    ['error check.dependency-unresolved Deployment shop/web | name from web to api:80'],
  ],
  [
    'a ready host-network client may query cluster DNS itself',
    [api, runningWeb('http://api:80', 'ready', { pod: { hostNetwork: true } })],
    ['info check.dependency-unresolved StatefulSet shop/web | name from web to api:80'],
  ],
  [
    'a ready client with a public nameserver',
    [
      api,
      runningWeb('http://api:80', 'ready', { pod: { dnsPolicy: 'None', dnsConfig: { nameservers: ['192.0.2.53'] } } }),
    ],
    ['error check.dependency-unresolved StatefulSet shop/web | name from web to api:80'],
  ],
  [
    'a denied client',
    [api, admit('api', 'admin'), web('http://api:80')],
    ['error check.dependency-blocked Deployment shop/web | policy from web to api:80'],
  ],
  [
    'a denied address in a file',
    [api, admit('api', 'admin'), inFile('upstream = http://api:80')],
    ['error check.dependency-blocked ConfigMap shop/settings | policy from web to api:80'],
  ],
  [
    'one of two workloads denies the client',
    [
      api,
      workload('next', { labels: { app: 'api', track: 'next' } }),
      policy('next', { podSelector: { matchLabels: { track: 'next' } } }),
      web('http://api:80'),
    ],
    ['warning check.dependency-blocked Deployment shop/web | policy from web to api:80 at next-l6d7tngj9r-j8rfk'],
  ],
  [
    'an egress policy without DNS',
    [api, egress('web', toApp('api')), web('http://api:80')],
    ['error check.dependency-unresolved Deployment shop/web | name from web to api:80'],
  ],
  ['an egress policy with DNS', [api, egress('web', toApp('api'), toDns), web('http://api:80')], []],
  [
    'no egress at all is one denial',
    [api, egress('web'), web('http://api:80')],
    ['error check.dependency-blocked Deployment shop/web | policy from web to api:80'],
  ],
  [
    'no egress at all is one denial of an external name',
    [egress('web'), web('postgres://db.example.com')],
    ['error check.dependency-blocked Deployment shop/web | policy from web to db.example.com:5432'],
  ],
  [
    'no egress at all may be meant for a link',
    [egress('web'), workload('web', { env: { DOCS_URL: 'https://pay.example.com' } })],
    ['info check.dependency-unresolved Deployment shop/web | name from web to pay.example.com:443'],
  ],
  [
    'an omitted DNS rule breaks an external name',
    [egress('web', { ports: [{ port: 443 }] }), web('https://pay.example.com')],
    ['error check.dependency-unresolved Deployment shop/web | name from web to pay.example.com:443'],
  ],
  [
    'a policy lists other clients for absent pods',
    [operated, pgPolicy({ ingress: [{ from: [{ podSelector: app('admin') }] }] })],
    ['warning check.dependency-blocked Deployment shop/web | policy from web to pg:80'],
  ],
  [
    'a policy lists the client for absent pods on a named port',
    [operated, pgPolicy({ ingress: [{ from: [{ podSelector: app('web') }], ports: [{ port: 'sql' }] }] })],
    [],
  ],
  [
    'a second policy may select the absent pods',
    [
      operated,
      pgPolicy({ ingress: [{ from: [{ podSelector: app('admin') }] }] }),
      policy('primary', { podSelector: { matchLabels: { role: 'primary' } }, ingress: [{}] }),
    ],
    [],
  ],
  ['a default deny proves nothing for absent pods', [operated, pgPolicy({})], []],
])
