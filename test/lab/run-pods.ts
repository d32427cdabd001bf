/** Starts and stops the pods that kubectl and the controllers create. Each has one container, whose command is a local program. */
import { appendFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ContainerOptions, startContainer, waitForProbes } from './container'
import type { Json } from './control-plane'
import type { LabProcess } from './host'
import type { Lab } from './lab'
import { waitForRulesWithout } from './nodes'
import type { LabPod } from './pods'
import { watchObjects } from './watch-objects'

type RunnerOptions = ContainerOptions & {
  /** The pods of this namespace are left to the caller. */
  readonly skippedNamespace: string
  /** Resolves when a container may start, as a network plugin's setup does. */
  readonly prepareNetwork: () => Promise<void>
  /** Called each time that the container of a pod has started. */
  readonly onStart?: (pod: LabPod) => void
}

export type RunningPod = LabPod & {
  /** The standard output of all runs of the container. */
  readonly log: () => string
  /** Starts a further process with the container's volumes and privileges, which ends with the container. */
  readonly exec: (command: readonly string[]) => Promise<LabProcess | undefined>
}

export type PodRunner = {
  /** The pods that have started and are not deleted, with this value of the label `app`. */
  readonly pods: (app?: string) => readonly RunningPod[]
  /** Has a file for each pod, with its standard output and standard error. */
  readonly logDirectory: string
  readonly stop: () => void
}

const restartDelayMs = 1000

export async function runPods(lab: Lab, options: RunnerOptions): Promise<PodRunner> {
  const stopping = new AbortController()
  const deletions = new Map<string, () => void>()
  const started = new Set<RunningPod>()
  const logDirectory = join(lab.directory, 'logs')
  mkdirSync(logDirectory)
  const lastNodes = new Map<string, number>()

  /** The replicas of a workload take the nodes in turn. */
  function chooseNode({ metadata }: Json): string {
    const workload = metadata.generateName ?? ''
    const number = (lastNodes.get(workload) ?? -1) + 1
    lastNodes.set(workload, number)
    return lab.node(lab.nodes[number % lab.nodes.length]?.name).name
  }

  async function run(pending: Json, deleted: Promise<'deleted'>): Promise<void> {
    const { containers, restartPolicy } = pending.spec
    let log = ''
    let announce: (running: LabProcess) => void = () => {}
    const first = new Promise<LabProcess>((resolve) => {
      announce = resolve
    })
    let current: LabProcess | undefined
    const pod: RunningPod = {
      ...(await lab.startPending(pending, { node: chooseNode(pending), isReady: false })),
      log: () => log,
      async exec(command) {
        // The pod's status is written before its container starts.
        const { child, ended } = current ?? (await first)
        if ((child.exitCode ?? child.signalCode) !== null) return undefined
        const further = await startContainer(lab, pod, { ...containers[0], command, args: [] }, options)
        void ended.then(() => further.stop('SIGKILL'))
        return further
      },
    }
    started.add(pod)
    await options.prepareNetwork()
    while (!stopping.signal.aborted) {
      const running = await startContainer(lab, pod, containers[0], options)
      current = running
      announce(running)
      options.onStart?.(pod)
      running.child.stdout?.on('data', (text) => {
        log += text
      })
      for (const stream of [running.child.stdout, running.child.stderr])
        stream?.on('data', (text) => appendLog(pod, text))
      const end = await Promise.race([deleted, supervise(pod, running)])
      if (end === 'deleted') {
        // This stands in for a preStop hook, without which a rolling update loses requests in any cluster.
        // A grace period of one second has no room for one. kube-proxy keeps the last endpoint of a Service until its pod is gone.
        if (!pending.spec.hostNetwork && pending.spec.terminationGracePeriodSeconds > 1)
          await Promise.all(lab.nodes.map((node) => waitForRulesWithout(node, [pod.ip, pod.ipv6])))
        await running.stop('SIGKILL')
        break
      }
      if (restartPolicy === 'Never' || (restartPolicy === 'OnFailure' && end === 0)) {
        await pod.finish(end === 0 ? 'Succeeded' : 'Failed')
        await deleted
        break
      }
      await pod.setReady(false)
      await sleep(restartDelayMs)
    }
    started.delete(pod)
    // The API server removes a finished pod at once.
    await pod.delete().catch((error) => {
      if (!String(error).includes('NotFound')) throw error
    })
  }

  /** Resolves when the container has exited. A pod whose probes fail stays unready. */
  function supervise(pod: LabPod, running: LabProcess): LabProcess['ended'] {
    waitForProbes(pod, pod.object.spec.containers[0], running)
      .then(() => pod.setReady(true))
      .catch((error) => appendLog(pod, `${error}\n`))
    return running.ended
  }

  function appendLog({ namespace, name }: Json, text: string): void {
    if (!stopping.signal.aborted) appendFileSync(join(logDirectory, `${namespace}.${name}.log`), text)
  }

  /** A test can add a Node object without a machine, whose pods then stay pending. */
  function isOnLabNode({ spec: { nodeName } }: Json): boolean {
    return nodeName === undefined || lab.nodes.some(({ name }) => name === nodeName)
  }

  function receive(object: Json, isDeleted: boolean): void {
    const { uid, name, namespace, deletionTimestamp } = object.metadata
    if (isDeleted || deletionTimestamp !== undefined) deletions.get(uid)?.()
    else if (
      namespace !== options.skippedNamespace &&
      isOnLabNode(object) &&
      object.status.phase === 'Pending' &&
      !deletions.has(uid)
    ) {
      const deleted = new Promise<'deleted'>((resolve) => deletions.set(uid, () => resolve('deleted')))
      run(object, deleted).catch((error) => {
        if (!stopping.signal.aborted) console.error(`Cannot run pod ${namespace}/${name}: ${error}`)
      })
    }
  }

  await watchObjects(lab, '/api/v1/pods', receive, stopping.signal)
  return {
    pods: (app) => [...started].filter(({ object }) => app === undefined || object.metadata.labels?.app === app),
    logDirectory,
    stop: () => stopping.abort(),
  }
}
