/** The chart's agent for Hubble Relay, with a real API server and its own token. A replay server stands in for Relay. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { load } from 'js-yaml'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { makeCertificates } from '../../cluster/certificates'
import { type ReplayServer, startReplayServer } from '../../hubble/replay-server'
import { chartPath, portolan, startComponent } from '../chart'
import { readSecret } from '../container'
import { describeLab } from '../describe-lab'
import { type Lab, startLab } from '../lab'
import type { LabPod } from '../pods'
import { brokerReader, patiently } from './recorder'

const serverName = 'instance.hubble-relay.cilium.io'
const forwardToSocket = `net.createServer((client) => stream.pipeline(client, net.connect(process.argv[1]), client, () => {}))
  .listen(4245, '192.168.77.1')`

describeLab('the agent for Hubble Relay', () => {
  let lab: Lab
  let relay: ReplayServer
  let url: string
  let reader: ReturnType<typeof brokerReader>
  let env: Record<string, string>
  let web: LabPod
  let api: LabPod
  const cli = async (...args: string[]) => {
    const command = lab.hub.spawn([...portolan, ...args], { env })
    await command.ended
    return command.output()
  }

  type End = LabPod | { readonly ip: string; readonly identity: number }
  function publish(at: LabPod, client: End, server: End, port: number) {
    const endOf = (end: End) =>
      'identity' in end
        ? { identity: end.identity }
        : { ID: Number(end === at), namespace: 'default', pod_name: end.name }
    const flow = {
      time: new Date().toISOString(),
      node_name: at.node.name,
      verdict: 'FORWARDED',
      IP: { source: client.ip, destination: server.ip },
      l4: { TCP: { source_port: 40_000, destination_port: port, flags: { SYN: true } } },
    }
    relay.publish({ flow: { ...flow, source: endOf(client), destination: endOf(server) } })
  }

  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a' }, { name: 'b' }] })
    const directory = join(lab.directory, 'relay')
    mkdirSync(directory)
    const tls = makeCertificates(directory, serverName)
    relay = await startReplayServer({ address: `unix:${directory}/socket`, nodes: ['a', 'b'], tls })
    lab.hub.spawn([process.execPath, '-e', forwardToSocket, `${directory}/socket`])
    const stringData = { 'ca.crt': tls.authority, 'tls.crt': tls.clientCertificate, 'tls.key': tls.clientKey }
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await lab.apply([
      { apiVersion: 'v1', kind: 'Secret', metadata: { namespace: 'kube-system', name: 'relay' }, stringData },
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'portolan', labels } },
    ])
    const hubble = { address: '192.168.77.1:4245', tlsSecret: 'kube-system/relay', serverName }
    const input = JSON.stringify({ agent: { capture: { hubble } }, broker: { kubernetesAuth: true } })
    await lab.hub.run(['helm', 'install', 'portolan', chartPath, '--namespace=portolan', '--values=-'], { input })
    const { pod } = await startComponent(lab, 'broker')
    await lab.waitForProxies(pod.ip)
    await startComponent(lab, 'hubble')
    const token = await readSecret(lab, 'portolan', 'portolan-tokens', 'read')
    url = `http://127.0.0.1:${await pod.forward(8090)}`
    reader = brokerReader(url, token)
    env = { PORTOLAN_BROKER: `http://${pod.ip}:8090`, PORTOLAN_TOKEN: token }
    web = await lab.addPod({ name: 'web', node: 'a' })
    api = await lab.addPod({ name: 'api', node: 'b' })
  })
  afterAll(async () => {
    relay?.kill()
    await lab?.stop()
  })

  test('one restricted pod records every node', async () => {
    expect(await lab.kubectl(['get', 'daemonsets', '--namespace=portolan', '-o=name'])).toBe('')
    publish(web, web, api, 8080)
    publish(api, web, api, 8080)
    publish(web, web, { ip: '52.84.10.7', identity: 2 }, 443)
    publish(api, { ip: '10.99.0.77', identity: 1 }, api, 8081)
    await expect
      .poll(() => reader.counts('namespace=default'), patiently)
      .toEqual({
        'web > api 8080/TCP': 1,
        'api < web 8080/TCP': 1,
        'web > 52.84.10.7 443/TCP': 1,
        'api < b 8081/TCP': 1,
      })
  })

  test('status prints the policy for the missing names', async () => {
    const status = await cli('status')
    expect(status).toMatch(/^OK +2 of 2 agents.*WARN +Connections from default/s)
    const policy = load(`${/ +apiVersion.*?\n\n/s.exec(status)}`)
    expect(policy).toMatchObject({ spec: { enableDefaultDeny: { ingress: false, egress: false } } })
  })

  test('its token can read nothing, and its account only the one Secret', async () => {
    const token = await lab.kubectl([
      'create',
      'token',
      'portolan-hubble',
      '--namespace=portolan',
      '--audience=portolan',
    ])
    await expect(brokerReader(url, token.trim()).flows('')).rejects.toThrow('may only report')
    const account = '--as=system:serviceaccount:portolan:portolan-hubble'
    await expect(lab.kubectl(['get', 'secret', 'other', '--namespace=kube-system', account])).rejects.toThrow(
      'Forbidden',
    )
  })

  test('a node that joins is recorded, and Relay’s failure is told once', async () => {
    await lab.apply([{ apiVersion: 'v1', kind: 'Node', metadata: { name: 'c' } }])
    relay.kill()
    await expect.poll(() => cli('status'), patiently).toContain('a, b and c: cannot read Hubble at 192.168.77.1:4245')
  })
})
