import { dump } from 'js-yaml'
import { describe, expect, test } from 'vitest'
import { reduceFile, reduceSetting } from '#objects/model/reduce-setting'
import { base, object, pod } from '../../../test/support/query-objects'
import { contextOf, deployment } from '../../../test/support/trials'
import { listDependencies } from './list-dependencies'
import { seenConnectionsOf } from './seen-connections'

function serversOf(objects: readonly object[]): readonly string[] {
  return seenConnectionsOf(contextOf([...base, ...objects])).map(({ callee, port, protocol }) => {
    const name = callee.kind === 'pod' ? callee.pod.meta.labels.app : callee.kind === 'external' && callee.host
    return `${name} ${port}/${protocol}`
  })
}

describe('an IP address in a setting', () => {
  const client = (settings: object) =>
    deployment('shop/client', { env: Object.entries(settings).map(([name, value]) => ({ name, value })) })

  test.each([
    [{ STANDBY_URL: 'postgres://app:secret@172.20.2.5/shop' }, ['172.20.2.5 5432/TCP']],
    [{ SMTP_HOST: '172.20.9.9', SMTP_PORT: '25' }, ['172.20.9.9 25/TCP']],
    [{ LDAP_URL: 'ldaps://[2001:DB8::0:1]:636' }, ['2001:db8::1 636/TCP']],
    [{ KAFKA: '172.20.0.1:9094,172.20.0.2:9094' }, ['172.20.0.1 9094/TCP', '172.20.0.2 9094/TCP']],
    [{ DSN: 'host=172.20.2.5 port=5433 user=app' }, ['172.20.2.5 5433/TCP']],
    [{ SYSLOG: 'udp://172.20.2.5:514' }, ['172.20.2.5 514/UDP']],
    [{ API_URL: 'http://10.96.5.5' }, ['api 8080/TCP']],
    [{ API_URL: 'http://10.244.2.8:9000' }, ['api 9000/TCP']],
  ])('%j declares a need, also in an archive', (settings, expected) => {
    const reduced = Object.entries(settings).map(([name, value]) => [name, reduceSetting([name], value)])
    expect(serversOf([client(settings)])).toEqual(expected)
    expect(serversOf([client(Object.fromEntries(reduced))])).toEqual(expected)
    expect(listDependencies(contextOf([client(settings)]).cluster)).toEqual([])
  })

  test.each(
    Object.entries({
      LISTEN_ADDR: '172.20.0.1:80',
      BIND: '172.20.0.1:80',
      LISTEN_CLIENT_URLS: 'https://172.20.0.1:2379',
      ADVERTISE_CLIENT_URLS: 'https://172.20.0.1:2379',
      PUBLIC_URL: 'http://81.2.69.10',
      HOST: '172.20.0.1',
      VIP_ADDRESS: '172.20.0.1',
      HTTP_ADDR: '0.0.0.0:80',
      GRPC_ADDR: '[::]:80',
      DB_URL: 'mysql://127.0.0.2:3306',
      GROUP_ADDR: '239.1.1.1:5000',
      DB_HOSTS: '172.20.0.0/16',
      APP_VERSION: '1.2.3.4',
      BUILD: '10.2.3.4',
      DB_HOST: '1.2.3',
      ERP_URL: 'http://172.20.0.300',
      NO_PROXY: '172.20.0.1:80',
      ALLOWED_HOSTS: '172.20.0.1',
      WHITELIST_HOSTS: '172.20.0.1',
      DB_PASSWORD: '172.20.0.1:80',
    }),
  )('%s=%s declares nothing', (name, value) => {
    expect(serversOf([client({ [name]: value })])).toEqual([])
  })
})

describe('prometheus.io/scrape', () => {
  const annotate = (given: { metadata: object }, scrape: string, port?: string) => ({
    ...given,
    metadata: { ...given.metadata, annotations: { 'prometheus.io/scrape': scrape, 'prometheus.io/port': port } },
  })
  const targets = [
    annotate(pod('shop/cart', '10.244.1.20'), 'true', '9100'),
    annotate(pod('shop/quiet', '10.244.1.21'), 'false', '9100'),
    annotate(pod('ops/tool', '10.244.1.22'), 'true'),
    annotate(
      object('v1', 'Service', 'shop/metrics', {
        spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 'http' }] },
      }),
      'true',
    ),
  ]
  const labels = { 'app.kubernetes.io/name': 'prometheus' }
  const prometheus = deployment('ops/prometheus', {}, labels)
  Object.assign(prometheus.spec.template.spec, { volumes: [{ name: 'config', configMap: { name: 'config' } }] })
  const job = (kind: string, namespaces: object = {}, action = 'keep') => ({
    kubernetes_sd_configs: [{ role: kind === 'pod' ? 'pod' : 'endpoints', namespaces }],
    relabel_configs: [
      { action, regex: true, source_labels: [`__meta_kubernetes_${kind}_annotation_prometheus_io_scrape`] },
    ],
  })

  test.each([
    ['pods', job('pod'), ['cart 9100/TCP', 'tool 8080/TCP']],
    ['Services', job('service'), ['web 8080/TCP']],
    ['a listed namespace', job('pod', { names: ['shop'] }), ['cart 9100/TCP']],
    ['its own namespace', job('pod', { own_namespace: true }), ['tool 8080/TCP']],
    [
      'one application',
      {
        ...job('pod'),
        relabel_configs: [
          ...job('pod').relabel_configs,
          { action: 'keep', regex: 'db', source_labels: ['__meta_kubernetes_pod_label_app'] },
        ],
      },
      [],
    ],
    ['other targets', job('pod', {}, 'drop'), []],
  ])('follows a configuration for %s, also in an archive', (_title, scrape, expected) => {
    const file = dump({ scrape_configs: [scrape] })
    for (const text of [file, reduceFile('prometheus.yml', file)]) {
      const config = object('v1', 'ConfigMap', 'ops/config', { data: { 'prometheus.yml': text } })
      expect(serversOf([...targets, prometheus, config]).toSorted()).toEqual(expected)
    }
  })

  test('declares every target if the configuration is not in the input', () => {
    expect(serversOf([...targets, prometheus])).toHaveLength(3)
  })

  test('declares nothing without a Prometheus, or with that of the operator', () => {
    const operated = deployment(
      'ops/prometheus',
      {},
      { ...labels, 'app.kubernetes.io/managed-by': 'prometheus-operator' },
    )
    expect([serversOf(targets), serversOf([...targets, operated])]).toEqual([[], []])
  })
})
