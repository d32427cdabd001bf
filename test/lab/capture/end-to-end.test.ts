/** The whole product on two nodes, installed from the chart: capture, policy generation, audit and enforcement. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type ClusterClient, connectCluster } from '#sources/cluster/client'
import { feedFromCluster } from '#sources/cluster/feed'
import { launchChromium, visit } from '../../browser/chromium'
import { button, edgesOf, textOf } from '../../browser/steps'
import { type Installation, installChart } from '../chart'
import { describeLab } from '../describe-lab'
import { type Lab, startLab } from '../lab'
import type { LabPod } from '../pods'
import { boundPolicy, optIn, trafficObject, waitForEnforcing } from '../policy-objects'
import { type Send, withPeer } from './peer'
import { brokerReader, echoService, patiently } from './recorder'

const template = (app: string, spec = {}) => ({
  metadata: { labels: { app } },
  spec: { containers: [{ name: 'main', image: 'none' }], ...spec },
})
const deployment = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, namespace: 'shop' },
  spec: { selector: { matchLabels: { app: name } }, template: template(name) },
})
const cronJob = {
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name: 'report', namespace: 'shop' },
  spec: {
    schedule: '@yearly',
    suspend: true,
    jobTemplate: { spec: { template: template('report', { restartPolicy: 'Never' }) } },
  },
}

describeLab('a cluster installed from the chart', () => {
  let lab: Lab
  let release: Installation
  let broker: ReturnType<typeof brokerReader>
  let web: LabPod & { send: Send }
  const start = (app: string, node: string, ip: string) =>
    withPeer(lab.startPod({ namespace: 'shop', selector: `app=${app}`, node, ip }))

  beforeAll(async () => {
    lab = await startLab({
      nodes: [
        { name: 'a', wiring: 'bridge' },
        { name: 'b', proxy: 'nftables', wiring: 'ptp' },
      ],
    })
    release = await installChart(lab, { enforcement: { enabled: true } })
    broker = brokerReader(release.brokerUrl, await release.token('read'))
    await lab.addNamespace('shop')
    await lab.apply([deployment('web'), deployment('api'), cronJob, echoService('api', 'api', 'shop')])
    // This Job's name does not reveal its CronJob.
    await lab.kubectl(['-n', 'shop', 'create', 'job', 'by-hand', '--from=cronjob/report'])
  })
  afterAll(() => lab?.stop())

  test('connections through ClusterIP and NodePort are attributed to the right workloads while an IP is reused', async () => {
    const api = await start('api', 'b', '10.244.2.50')
    await lab.waitForProxies(api.ip, api.ipv6)
    await expect.poll(broker.services, patiently).toContainEqual(expect.objectContaining({ name: 'api' }))
    const { spec } = await lab.api('GET', '/api/v1/namespaces/shop/services/api')
    const { nodePort } = spec.ports[0]
    const job = await start('report', 'a', '10.244.1.50')
    expect(await job.send('tcp', spec.clusterIP, 80, { count: 7 })).toBe('ok')
    await job.finish()
    web = await start('web', 'a', job.ip)
    for (const address of spec.clusterIPs) expect(await web.send('tcp', address, 80, { count: 10 })).toBe('ok')
    expect(await web.send('tcp', lab.node('b').ip, nodePort, { count: 3 })).toBe('ok')
    expect(await web.send('tcp', lab.node('a').ip, nodePort, { count: 2 })).toBe('ok')

    await expect
      .poll(() => broker.counts('namespace=shop'), patiently)
      .toEqual({
        'report > api via api 80/TCP': 7,
        'api < report 8080/TCP': 7,
        'web > api via api 80/TCP': 20,
        'api < web 8080/TCP': 20,
        [`web > api ${nodePort}/TCP`]: 3,
        'api < web via api 8080/TCP': 3,
        // Node a masquerades these before they reach node b.
        [`web > api via api ${nodePort}/TCP`]: 2,
        'api < a 8080/TCP': 2,
      })
    expect(await broker.flows('from.workload=report&direction=INGRESS')).toMatchObject([
      { peer: { uid: job.uid, workload: { kind: 'CronJob' } } },
    ])
  })

  test('the web UI draws the captured traffic, with each connection counted once', async () => {
    const browser = await launchChromium()
    try {
      const { page } = await visit(browser, `${release.brokerUrl}/?namespace=shop`)
      await page.getByLabel('Token').fill(await release.token('read'))
      await button(page, 'Sign in').click()
      await edgesOf(page).toEqual([
        // The server saw the two masqueraded connections come from the node.
        'node:a to shop/api: 8080/TCP allowed, 2 connections',
        'shop/report to shop/api: 8080/TCP allowed, 7 connections',
        'shop/web to shop/api: 8080/TCP allowed, 25 connections',
      ])
    } finally {
      await browser.close()
    }
  })

  test('the API server accepts the generated policies, and they deny none of the traffic', async () => {
    const policies = await release.cli(['generate', 'networkpolicy', '-n', 'shop'])
    expect((await lab.apply(policies)).match(/created/g)).toHaveLength(3)
    const audit = JSON.parse(await release.cli(['policy', 'audit', '--policies', '-', '-o', 'json'], policies))
    // A NodePort of another node is translated there, so the client's policy must allow that node.
    expect(policies).toContain(`cidr: ${lab.node('b').ip}/32`)
    expect(audit).toMatchObject({ denied: { flows: 0 }, unknown: { flows: 0 } })
  })

  test('a TrafficPolicy blocks real packets, and each denial is a flow with its rule', async () => {
    const db = await withPeer(lab.addPod({ name: 'db', node: 'b', labels: { app: 'db' }, annotations: optIn('db') }))
    const rule = (name: string, action: string, from: number) => ({
      name,
      action,
      match: { protocols: ['TCP'], destinationPorts: [{ from }] },
    })
    const policy = trafficObject('TrafficPolicy', 'db', {
      rules: [rule('open', 'Allow', 8080), rule('no-admin', 'Deny', 40000)],
    })
    await lab.apply([policy, ...boundPolicy('db', 8080).slice(1)])
    await waitForEnforcing(lab, 'db')
    expect(await web.send('tcp', db.ip, 8080)).toBe('ok')
    expect(await web.send('tcp', db.ip, 40000, { timeoutMs: 1500 })).toBe('timeout')
    await web.send('udp', db.ipv6, 8125, { oneWay: true })

    await expect
      .poll(() => broker.counts('to.pod=default/db&direction=INGRESS'), patiently)
      .toEqual({
        'db < web 8080/TCP': 1,
        'db < web 40000/TCP denied': 1,
        'db < web 8125/UDP denied': 1,
      })
    expect(await release.cli(['flows', '--port', '40000', '-o', 'wide'])).toContain(
      'TrafficPolicy default/db rule no-admin',
    )
    expect(await release.cli(['status'])).toMatch(/^b +ok .* bpf +enforce +\d+ +0 +\d+ seconds?$/m)
  })

  test('generate adds no rule for denied UDP traffic, although its sender saw no failure', async () => {
    await expect.poll(() => broker.flows('port=8125'), patiently).toHaveLength(2)
    const policy = await release.cli(['generate', 'networkpolicy', 'default/db'])
    expect(policy.match(/port: \d+/g)).toEqual(['port: 8080'])
  })

  test('the cluster watch reports a Node as deleted only after it has listed the Nodes', async ({ onTestFinished }) => {
    await lab.api('POST', '/api/v1/nodes', { metadata: { name: 'spare' } })
    const client = await connectCluster({ kubeconfig: lab.kubeconfig, environment: {}, say: () => {} })
    const feed = feedFromCluster(client as ClusterClient)
    onTestFinished(feed.close)
    expect(feed.hasNode?.('spare')).toBeUndefined()
    await expect.poll(() => feed.hasNode?.('spare'), patiently).toBe(true)
    await lab.api('DELETE', '/api/v1/nodes/spare')
    await expect.poll(() => feed.hasNode?.('spare'), patiently).toBe(false)
  })

  test('an open Problems page shows that an agent has stopped, and that it is back', async ({ onTestFinished }) => {
    const browser = await launchChromium()
    onTestFinished(() => browser.close())
    const { page } = await visit(browser, `${release.brokerUrl}/checks`)
    await page.getByLabel('Token').fill(await release.token('read'))
    await button(page, 'Sign in').click()
    const agents = page.getByRole('region', { name: 'Agents' })
    await textOf(agents).toMatch(/^a\s+Healthy/m)
    await release.agent('a').stop()
    await expect.poll(() => agents.innerText(), { timeout: 300_000, interval: 2000 }).toMatch(/^a\s+Not reporting/m)
    await textOf(agents).toContain('1 of 2 agents healthy')
    await release.agent('a').start()
    await textOf(agents).toContain('2 of 2 agents healthy')
  })
})
