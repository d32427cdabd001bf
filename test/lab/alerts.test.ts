/** The chart's alert rules and the traffic dashboard, evaluated by promtool. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadAll } from 'js-yaml'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { currentRelease, installBinaries } from './binaries'
import { chartPath } from './chart'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { installPromtool } from './promtool'

const pair = { source_namespace: 'shop', source: 'web', destination_namespace: 'shop', destination: 'db' }
const selector = (labels: object): string =>
  `{${Object.entries(labels)
    .map(([name, value]) => `${name}="${value}"`)
    .join(',')}}`
/** `values` has one sample per minute. */
const counter = (name: string, values: string, labels: object = {}) => ({
  series: `portolan_traffic_${name}_total${selector({ ...pair, reporter: 'source', pod: 'broker-a', ...labels })}`,
  values,
})
const state = (values: string, labels: object) => ({
  series: `portolan_traffic_dependency_state${selector({ ...pair, port: '80/TCP', state: 'failing', severity: 'error', ...labels })}`,
  values,
})
const gauge = (name: string, values: string, labels: object) => ({
  series: `portolan_traffic_${name}${selector(labels)}`,
  values,
})
const connection = { ...pair, id: '5c1e90ab', port: '5432/TCP' }
const firing = (alertname: string, eval_time: string, ...alerts: readonly object[]) => ({
  expr: `count without (alertname, alertstate, severity) (ALERTS{alertname="${alertname}",alertstate="firing"})`,
  eval_time,
  exp_samples: alerts.map((labels) => ({ labels: selector(labels), value: 1 })),
})

describeLab('the traffic alerts', () => {
  let [directory, promtool, path] = ['', '', '']
  const helm = (settings: string) =>
    spawnSync('helm', ['template', 'portolan', chartPath, '--set', settings], { env: { PATH: path }, encoding: 'utf8' })
  let objects: Json[]
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'portolan-alerts-'))
    promtool = installPromtool(directory)
    path = (await installBinaries(currentRelease)).path
    const settings = 'podMonitor.enabled=true,podMonitor.traffic=true,podMonitor.alerts=true'
    objects = loadAll(helm(`${settings},broker.tls.existingSecret=tls`).stdout).filter(Boolean)
    writeFileSync(join(directory, 'rules'), JSON.stringify(objects.find(({ kind }) => kind === 'PrometheusRule').spec))
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  function evaluate(input_series: readonly object[], promql_expr_test: readonly object[]): void {
    const tests = [{ interval: '1m', input_series, promql_expr_test }]
    writeFileSync(join(directory, 'test'), JSON.stringify({ rule_files: ['rules'], tests }))
    const { status, stdout, stderr } = spawnSync(promtool, ['test', 'rules', 'test'], {
      cwd: directory,
      encoding: 'utf8',
    })
    expect(status, stdout + stderr).toBe(0)
  }

  test('the PodMonitor scrapes the broker with the read token, and enabling alerts requires that scrape', () => {
    expect(objects.find(({ kind }) => kind === 'PodMonitor').spec.podMetricsEndpoints.at(-1)).toMatchObject({
      path: '/metrics/traffic',
      scheme: 'https',
      authorization: { credentials: { name: 'portolan-tokens', key: 'read' } },
      relabelings: [{ action: 'keep', regex: 'broker' }],
    })
    expect(helm('podMonitor.alerts=true').stderr).toContain('podMonitor.alerts requires')
  })

  test('the alert of a blocked connection lasts through a restart of the broker, ends with the outage, and is the only one', () => {
    evaluate(
      [gauge('blocked', '1x100 stale _ 1x100 stale', connection), counter('failures', '1+5x200', { cause: 'denied' })],
      [
        ...['1m', '102m', '200m'].map((time) => firing('PortolanConnectionBlocked', time, connection)),
        firing('PortolanConnectionBlocked', '210m'),
        firing('PortolanNewDenials', '10m'),
      ],
    )
  })

  test.each([
    ['PortolanNamespaceOpened', 'namespace_enforced', 0, { object_namespace: 'shop', direction: 'egress' }],
    ['PortolanPolicyNotEnforced', 'not_enforced', 1, connection],
    ['PortolanTrialForgotten', 'trial_forgotten', 1, { object_namespace: 'shop', trial: 'shop' }],
    ['PortolanReviewFailing', 'review_up', 0, {}],
    ['PortolanNodeNotObserved', 'node_observed', 0, { node: 'a' }],
    ['PortolanAuditDenials', 'audit_last_denial_seconds', 0, { object_name: 'db' }],
  ])('%s fires, and keeps firing, although the broker restarts every eight minutes', (alert, name, value, labels) => {
    const podOf = (number: number) =>
      gauge(name, `_x${8 * number} ${value}x5 stale`, { ...labels, pod: `broker-${number}` })
    evaluate(
      [gauge(name, `${1 - value}x5 stale`, { ...labels, pod: 'broker-0' }), ...[1, 2, 3, 4].map(podOf)],
      ['29m', '30m', '31m', '32m'].map((time) => firing(alert, time, labels)),
    )
  })

  test('a silenced client stays silent through a restart of the broker', () => {
    const ignored = gauge('ignored', '1x10 stale _ 1x10', {
      source_namespace: 'shop',
      source: 'web',
      code: 'flow.failing',
    })
    evaluate(
      [gauge('blocked', '1x10 stale _ 1x10', connection), ignored],
      ['11m', '12m'].map((time) => firing('PortolanConnectionBlocked', time)),
    )
  })

  test('a storage alert lasts through a restart of the broker', () => {
    evaluate(
      [{ series: 'portolan_broker_storage_free_bytes{pod="full"}', values: '0x10 stale _ 0x10' }],
      ['11m', '13m'].map((time) => firing('PortolanStorageFull', time, { pod: 'full' })),
    )
  })

  test('a denied client outside the cluster raises nothing', () => {
    evaluate(
      [counter('failures', '1+5x20', { cause: 'denied', source_namespace: '' })],
      [firing('PortolanNewDenials', '10m')],
    )
  })

  test.each([
    ['PortolanUnexpectedConnectionBlocked', 'blocked_unexpected', '1x30 stale', connection],
    ['PortolanPolicyNotEnforced', 'not_enforced', '1x30 stale', connection],
    [
      'PortolanForbiddenAccess',
      'forbidden_access',
      '1x30 stale',
      { id: 'a', decision: 'dev/* -> shop/*', policy: 'NetworkPolicy shop/hotfix' },
    ],
    [
      'PortolanForbiddenConnection',
      'forbidden_connection',
      '1x30 stale',
      { id: 'a', connection: 'dev/tool → shop/db:5432', node: 'a' },
    ],
    ['PortolanNamespaceNotClosed', 'namespace_open', '1x30 stale', { object_namespace: 'shop' }],
    ['PortolanDecisionsInvalid', 'decisions_invalid', '1x30 stale', { object_namespace: 'shop' }],
    ['PortolanTrialForgotten', 'trial_forgotten', '1x30 stale', { object_namespace: 'shop', trial: 'shop' }],
    ['PortolanReviewFailing', 'review_up', '0x30 1x30', {}],
  ])('%s follows its series', (alert, name, values, labels) => {
    evaluate([gauge(name, values, labels)], [firing(alert, '20m', labels), firing(alert, '40m')])
  })

  test('a namespace alerts if it stops being enforced, but not if it never was, or is deleted or on trial', () => {
    const labelsOf = (object_namespace: string) => ({ object_namespace, direction: 'ingress' })
    const histories = { opened: '1x10 0x30', open: '0x40', deleted: '1x10 stale', replaced: '1x10 0x2 1x30' }
    evaluate(
      Object.entries(histories).map(([name, values]) => gauge('namespace_enforced', values, labelsOf(name))),
      [firing('PortolanNamespaceOpened', '12m'), firing('PortolanNamespaceOpened', '30m', labelsOf('opened'))],
    )
  })

  test('the storage alerts fire for a volume that is filling up, nearly full or full, and need no traffic series', () => {
    const volume = (pod: string, free: number, days: number) =>
      Object.entries({ free_bytes: free, days_left: days, volume_bytes: 1e10 }).map(([name, value]) => ({
        series: `portolan_broker_storage_${name}{pod="${pod}"}`,
        values: `${value}+0x40`,
      }))
    evaluate(
      [...volume('fine', 2e9, 365), ...volume('fast', 5e9, 6), ...volume('tight', 9e8, 365), ...volume('full', 0, 0)],
      [
        firing('PortolanStorageLow', '10m'),
        firing('PortolanStorageLow', '35m', { pod: 'fast' }, { pod: 'tight' }, { pod: 'full' }),
        firing('PortolanStorageFull', '5m', { pod: 'full' }),
      ],
    )
    const { stdout } = helm('podMonitor.enabled=true,podMonitor.alerts=true')
    expect(stdout).toContain('PortolanStorageFull')
    expect(stdout).not.toContain('PortolanNewDenials')
  })

  test('PortolanNewDenials fires for a first denial, but not for one that has continued for over an hour', () => {
    const [once, always] = [{ cause: 'denied' }, { cause: 'denied', source: 'scanner' }]
    evaluate(
      [counter('failures', '_x100 1+0x30', once), counter('failures', '1+1x130', always)],
      [
        firing('PortolanNewDenials', '30m', { ...pair, ...always }),
        firing('PortolanNewDenials', '102m', { ...pair, ...once }),
        firing('PortolanNewDenials', '120m'),
      ],
    )
  })

  test('PortolanNewDenials does not fire when an old counter returns after a scrape gap', () => {
    evaluate(
      [counter('failures', '500+0x1700 _x8 500+0x30', { cause: 'denied' })],
      [firing('PortolanNewDenials', '1718m')],
    )
  })

  test('PortolanAuditDenials fires until the last denial is 26 hours old', () => {
    const policy = { object_namespace: 'shop', object_kind: 'NetworkPolicy', object_name: 'db', audited_by: 'broker' }
    evaluate(
      [{ series: `portolan_traffic_audit_last_denial_seconds${selector(policy)}`, values: '0+0x1600' }],
      [firing('PortolanAuditDenials', '25h', policy), firing('PortolanAuditDenials', '1565m')],
    )
  })

  test('PortolanDependencyFailing fires for a lasting error, but not for a brief one, a warning or failure counts alone', () => {
    evaluate(
      [
        state('1+0x40', { cause: 'timeout' }),
        state('_x15 1+0x5 stale', { cause: 'refused', source: 'blip' }),
        state('1+0x40', { cause: 'timeout', source: 'waiter', severity: 'warning' }),
        ...['connections', 'failures'].map((name) => counter(name, '0+100x40', { source: 'poller' })),
      ],
      [firing('PortolanDependencyFailing', '10m'), firing('PortolanDependencyFailing', '32m', pair)],
    )
  })

  test('an annotation silences the alerts that use counters', () => {
    const ignored = (code: string) => ({
      series: `portolan_traffic_ignored${selector({ source_namespace: 'shop', source: 'web', code })}`,
      values: '1+0x130',
    })
    evaluate(
      [
        ...['flow.failing', 'flow.degraded'].map(ignored),
        counter('failures', '_x100 1+1x30', { cause: 'denied' }),
        counter('first_responses', '0+100x130'),
        counter('first_response_seconds', '0+2x99 300+100x30'),
      ],
      [firing('PortolanNewDenials', '125m'), firing('PortolanDependencySlow', '125m')],
    )
  })

  test('PortolanDependencySlow fires for a pair that became slow, but not for a long poll that always was', () => {
    evaluate(
      [
        ...['web', 'poller'].map((source) => counter('first_responses', '0+100x130', { source })),
        counter('first_response_seconds', '0+2x99 300+100x30'),
        counter('first_response_seconds', '0+3000x130', { source: 'poller' }),
      ],
      [firing('PortolanDependencySlow', '99m'), firing('PortolanDependencySlow', '125m', pair)],
    )
  })

  test('PortolanPacketLoss fires for lasting packet loss, which does not also count as failing', () => {
    evaluate(
      [state('1+0x40', { cause: 'lossy' })],
      [
        firing('PortolanPacketLoss', '10m'),
        firing('PortolanPacketLoss', '30m', pair),
        firing('PortolanDependencyFailing', '30m'),
      ],
    )
  })

  test('the recording rules sum several brokers, and count a connection once although both ends report it', () => {
    evaluate(
      ['source', 'destination'].flatMap((reporter) =>
        ['broker-a', 'broker-b'].map((pod) => counter('connections', '0+3x30', { reporter, pod })),
      ),
      [
        {
          expr: 'round(pair:portolan_traffic_connections:increase10m)',
          eval_time: '20m',
          exp_samples: [{ labels: selector(pair), value: 60 }],
        },
      ],
    )
  })

  test('PortolanNodeNotObserved fires after ten minutes without complete capture', () => {
    evaluate(
      [
        { series: 'portolan_traffic_node_observed{node="a"}', values: '1+0x30' },
        { series: 'portolan_traffic_node_observed{node="b"}', values: '1+0x5 0+0x25' },
      ],
      [firing('PortolanNodeNotObserved', '12m'), firing('PortolanNodeNotObserved', '20m', { node: 'b' })],
    )
  })

  test('every dashboard query returns one series for one failing pair', () => {
    const { panels } = JSON.parse(readFileSync('dashboards/traffic.json', 'utf8'))
    evaluate(
      [
        ...'connections bytes segments retransmits handshakes handshake_seconds first_responses first_response_seconds'
          .split(' ')
          .map((name) => counter(name, '0+9x20')),
        counter('failures', '0+1x20', { cause: 'refused' }),
        { series: 'portolan_traffic_node_observed{node="a"}', values: '0+0x20' },
      ],
      panels.map(({ targets: [{ expr }] }: Json) => ({
        expr: `count(${expr.replaceAll('$__rate_interval', '5m').replaceAll('$namespace', 'shop')})`,
        eval_time: '15m',
        exp_samples: [{ labels: '{}', value: 1 }],
      })),
    )
  })
})
