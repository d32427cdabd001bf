/** A lab with a NetworkPolicy enforcer, CoreDNS and a shop of real programs, which a visitor keeps using. It can have the chart. */

import { createWriteStream, mkdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { installServers } from '../binaries'
import { type Installation, installChart, portolan } from '../chart'
import type { Json } from '../control-plane'
import { type Enforcer, startEnforcer } from '../enforcer/start-enforcer'
import { eventually } from '../eventually'
import type { Env, LabProcess } from '../host'
import { type KubeletApi, startKubeletApi } from '../kubelet-api'
import { type Lab, startLab } from '../lab'
import type { LabPod } from '../pods'
import { type PodRunner, runPods } from '../run-pods'
import { connects } from '../traffic'

export type ShopLab = BareShop & { readonly release: Installation }

export type BareShop = {
  readonly lab: Lab
  readonly enforcer: Enforcer
  readonly runner: PodRunner
  /** A client on the internet. It prints `ok` or `failed` for each request. */
  readonly visitor: LabProcess
  /** Puts `portolan` on PATH. With the chart, it also names the broker. */
  readonly env: Env
  /** Waits until the Deployments of a namespace are ready, and their Services work. */
  readonly waitForRollout: (namespace: string) => Promise<void>
  readonly stop: () => Promise<void>
}

export const shopFile = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

/** The hub has these addresses, so the lab's internet does not leave it. */
const internet = { visitor: '203.0.113.7', payments: '198.51.100.20' }

export type ShopOptions = {
  /**
   * Containers start at once, and each node learns of a pod this long afterwards, as under kube-router.
   * Until then the pod is open, and closed servers refuse it. Without a delay, a container waits for its rules.
   */
  readonly podDelayMs?: number
}

/** The chart is installed first, so that it records the start of the shop. */
export async function startShopLab(values: object = {}, options: ShopOptions = {}): Promise<ShopLab> {
  const { prepared: release, ...shop } = await startShop((lab) => installChart(lab, values), options)
  const broker = {
    PORTOLAN_BROKER: `http://${release.broker.pod.ip}:8090`,
    PORTOLAN_TOKEN: await release.token('read'),
  }
  return { ...shop, release, env: { ...shop.env, ...broker } }
}

export function startBareShop(): Promise<BareShop> {
  return startShop(async () => undefined)
}

/** node-a drops what is denied, and node-b rejects it, because network plugins do either. With a delay, both reject. */
async function startShop<Prepared>(
  prepare: (lab: Lab) => Promise<Prepared>,
  { podDelayMs }: ShopOptions = {},
): Promise<BareShop & { readonly prepared: Prepared }> {
  const programs = await installServers()
  const lab = await startLab({ nodes: [{ name: 'node-a' }, { name: 'node-b', proxy: 'nftables', wiring: 'ptp' }] })
  let enforcer: Enforcer | undefined
  let runner: PodRunner | undefined
  let kubelets: KubeletApi | undefined

  async function stop(): Promise<void> {
    kubelets?.stop()
    runner?.stop()
    enforcer?.stop()
    await lab.stop()
  }

  async function waitForRollout(namespace: string): Promise<void> {
    await lab.kubectl(['-n', namespace, 'rollout', 'status', 'deployment', '--timeout=180s'])
    const pods = await eventually(`the old pods of ${namespace} to stop`, async () => {
      const { items } = await lab.api('GET', `/api/v1/namespaces/${namespace}/pods`)
      return items.every(({ metadata }: Json) => metadata.deletionTimestamp === undefined) && items
    })
    const servers = pods.filter(({ spec }: Json) => spec.containers[0].ports !== undefined)
    await lab.waitForProxies(...servers.map(({ status }: Json) => status.podIP))
  }

  async function deploy(file: string, ...namespaces: readonly string[]): Promise<void> {
    await lab.kubectl(['apply', '-f', shopFile(file)])
    for (const namespace of namespaces) await waitForRollout(namespace)
  }

  try {
    const isDelayed = podDelayMs !== undefined
    const denials = { 'node-a': isDelayed ? 'reject' : 'drop', 'node-b': 'reject' } as const
    const started = await startEnforcer(lab, denials, ({ metadata }) => isDelayed && metadata.namespace !== 'portolan')
    enforcer = started
    const noticeLater = ({ object }: LabPod): void =>
      void setTimeout(() => started.notice(object.metadata.uid).catch(console.error), podDelayMs).unref()
    const network = isDelayed
      ? { prepareNetwork: async () => {}, onStart: noticeLater }
      : { prepareNetwork: started.settle }
    const prepared = await prepare(lab)
    const image = { prefixes: [programs, shopFile('.'), dirname(dirname(process.execPath))], nameserver: '10.96.0.10' }
    runner = await runPods(lab, { image, skippedNamespace: 'portolan', ...network })
    kubelets = await startKubeletApi(lab, runner)
    lab.hub.configure(Object.values(internet).map((address) => `addr add ${address}/32 dev lo`))
    lab.hub.spawn([shopFile('bin/shop-service'), 'payments', '80'])
    for (const namespace of ['data', 'edge', 'sandbox', 'shop']) await lab.addNamespace(namespace)
    await deploy('dns.yaml', 'kube-system')
    await deploy('servers.yaml', 'data', 'shop', 'edge')
    await deploy('clients.yaml', 'shop', 'sandbox')
    await eventually('the payment server', () => connects(lab.hub, internet.payments, 80))
    const request = `curl -fsS -m 30 --interface ${internet.visitor} http://${lab.node('node-a').ip}:30080/`
    const visitor = lab.hub.spawn(['sh', '-c', `while :; do ${request} && echo ok || echo failed; sleep 0.5; done`])
    visitor.child.stdout?.pipe(createWriteStream(join(runner.logDirectory, 'visitor.log')))
    const bin = join(lab.directory, 'bin')
    mkdirSync(bin)
    symlinkSync(portolan[1], join(bin, 'portolan'))
    const env = { PATH: `${bin}:${lab.binaries.path}` }
    return { lab, prepared, enforcer, runner, visitor, env, waitForRollout, stop }
  } catch (cause) {
    const logs = runner && (await lab.hub.run(['sh', '-c', `tail -n 20 ${runner.logDirectory}/* || true`]))
    await stop()
    throw new Error(`The shop did not start.\n${logs ?? ''}`, { cause })
  }
}
