/** Installs charts/portolan in a lab with Helm, and starts its pods from the built program in dist/. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readSecret, startContainer, waitForProbes } from './container'
import { eventually } from './eventually'
import type { LabProcess } from './host'
import { checkout, type Lab } from './lab'
import type { LabPod } from './pods'

export const chartPath = join(checkout, 'charts/portolan')
/** The command that runs the built CLI. */
export const portolan = [process.execPath, join(checkout, 'bin/portolan.js')] as const
const namespace = 'portolan'

export type Component = {
  readonly pod: LabPod
  readonly process: () => LabProcess
  readonly stop: LabProcess['stop']
  /** Starts the stopped container again, and waits for its probes. */
  readonly start: () => Promise<void>
}

export type Installation = {
  readonly broker: Component
  readonly controller: Component
  readonly agent: (node: string) => Component
  /** On the caller's loopback interface. */
  readonly brokerUrl: string
  readonly token: (scope: 'read' | 'ingest' | 'admin') => Promise<string>
  /** Runs the CLI in the hub, with PORTOLAN_BROKER, PORTOLAN_TOKEN and KUBECONFIG set. */
  readonly cli: (args: readonly string[], input?: string) => Promise<string>
  /** Runs `helm upgrade --reuse-values` and replaces the agent pods. */
  readonly upgradeAgents: (values: object) => Promise<void>
  readonly uninstall: () => Promise<void>
  readonly logs: () => string
}

export async function installChart(lab: Lab, values: object = {}): Promise<Installation> {
  const helm = (args: readonly string[], input: object = {}): Promise<string> =>
    lab.hub.run(['helm', '--namespace', namespace, ...args], { input: JSON.stringify(input) })
  const token: Installation['token'] = (scope) => readSecret(lab, namespace, 'portolan-tokens', scope)
  async function startAgents(): Promise<Component[]> {
    const started = await Promise.all(lab.nodes.map(({ name }) => startComponent(lab, 'agent', name)))
    // A start time has whole seconds, so the start of a pod in the same second as its agent's does not count as captured.
    await sleep(1000)
    return started
  }

  await helm(['install', 'portolan', chartPath, '--create-namespace', '--values', '-'], values)
  const broker = await startComponent(lab, 'broker')
  await lab.waitForProxies(broker.pod.ip)
  const controller = await startComponent(lab, 'controller')
  let agents = await startAgents()
  const env = { PORTOLAN_BROKER: `http://${broker.pod.ip}:8090`, PORTOLAN_TOKEN: await token('read') }
  const all = (): readonly Component[] => [...agents, controller, broker]

  return {
    broker,
    controller,
    agent: (node) => agents[lab.node(node).number - 1] as Component,
    brokerUrl: `http://127.0.0.1:${await broker.pod.forward(8090)}`,
    token,
    cli: (args, input = '') => lab.hub.run([...portolan, ...args], { env, input }),
    async upgradeAgents(changed) {
      await helm(['upgrade', 'portolan', chartPath, '--reuse-values', '--values', '-'], changed)
      await eventually('the DaemonSet controller', async () => {
        const { metadata, status } = await lab.api(
          'GET',
          `/apis/apps/v1/namespaces/${namespace}/daemonsets/portolan-agent`,
        )
        return status.observedGeneration === metadata.generation
      })
      await Promise.all(agents.map(({ stop, pod }) => stop().then(pod.delete)))
      agents = await startAgents()
    },
    async uninstall() {
      await helm(['uninstall', 'portolan'])
      for (const { stop } of all()) await stop()
    },
    logs: () =>
      all()
        .map(({ pod, process }) => `--- ${pod.name} on ${pod.node.name}\n${process().output().slice(-4000)}`)
        .join('\n'),
  }
}

export async function startComponent(lab: Lab, name: string, node?: string): Promise<Component> {
  const pod = await lab.startPod({ namespace, selector: `app.kubernetes.io/component=${name}`, ...(node && { node }) })
  const { initContainers = [], containers } = pod.object.spec
  for (const container of initContainers) {
    const init = await startContainer(lab, pod, container)
    if ((await init.ended) !== 0) throw new Error(`init container ${container.name} failed:\n${init.output()}`)
  }
  let running: LabProcess
  async function start(): Promise<void> {
    running = await startContainer(lab, pod, containers[0])
    await waitForProbes(pod, containers[0], running)
  }
  await start()
  return { pod, start, process: () => running, stop: (signal) => running.stop(signal) }
}
