/** A dual-stack cluster of real Kubernetes binaries in network namespaces, without a kubelet or a container runtime. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type BpffsFolder, createBpffsFolder } from '../kernel/datapath/bpffs-directory'
import { type Binaries, currentRelease, installBinaries, type Release } from './binaries'
import { type ControlPlane, type ControlPlaneOptions, startControlPlane } from './control-plane'
import { createHost, type Host } from './host'
import { createNodes, joinNode, type LabNode, type NodeOptions, waitForRules } from './nodes'
import { openPods, type Pods } from './pods'

export const checkout = fileURLToPath(new URL('../..', import.meta.url))

export type LabOptions = ControlPlaneOptions & {
  readonly nodes?: readonly NodeOptions[]
  readonly release?: Release
}

export type Lab = ControlPlane &
  Pods & {
    /** Temporary; removed when the lab stops. */
    readonly directory: string
    readonly binaries: Binaries
    /** Holds the control plane and acts as the outside world. It has no default route, so nothing leaves the lab. */
    readonly hub: Host
    readonly nodes: readonly LabNode[]
    readonly node: (name?: string) => LabNode
    /** The local directory that stands for a directory on a node. `/sys/fs/bpf` is a real BPF filesystem. */
    readonly hostPath: (node: string, path: string) => string
    readonly kubectl: (args: readonly string[], input?: string) => Promise<string>
    /** Runs `kubectl apply` on YAML text or objects. */
    readonly apply: (manifests: string | readonly object[]) => Promise<string>
    readonly installCrds: () => Promise<void>
    /** Waits until every kube-proxy has rules that mention these ClusterIPs or endpoint IPs. */
    readonly waitForProxies: (...ips: readonly string[]) => Promise<void>
    readonly stop: () => Promise<void>
  }

/** Processes in the lab get the Kubernetes binaries on PATH and an admin KUBECONFIG. */
export async function startLab(options: LabOptions = {}): Promise<Lab> {
  const binaries = await installBinaries(options.release ?? currentRelease)
  const directory = mkdtempSync(join(tmpdir(), 'portolan-lab-'))
  // The Kubernetes programs use less CPU time if they collect garbage less often.
  const env = {
    PATH: binaries.path,
    HOME: directory,
    LC_ALL: 'C',
    GOGC: '400',
    KUBECONFIG: join(directory, 'admin.conf'),
  }
  const hub = createHost('hub', env)
  const nodes = createNodes(hub, options.nodes ?? [], env)
  const hosts = new Set([hub, ...nodes])
  const removeDirectory = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
  process.on('exit', removeDirectory)
  const bpffs = new Map<string, BpffsFolder>()

  function hostPath(name: string, path: string): string {
    if (path === '/usr') return path
    if (path === '/sys/fs/bpf') {
      const mounted = bpffs.get(name) ?? createBpffsFolder()
      bpffs.set(name, mounted)
      return mounted.path
    }
    const local = join(directory, 'nodes', name, path)
    mkdirSync(local, { recursive: true })
    return local
  }
  async function stop(): Promise<void> {
    await Promise.all([...hosts].map((host) => host.destroy()))
    for (const mounted of bpffs.values()) mounted.remove()
    process.off('exit', removeDirectory)
    removeDirectory()
  }
  function node(name?: string): LabNode {
    const found = nodes.find((one) => name === undefined || one.name === name)
    if (found === undefined) throw new Error(`the lab has no node ${name ?? ''}`)
    return found
  }
  const kubectl: Lab['kubectl'] = (args, input = '') => hub.run(['kubectl', ...args], { input })

  try {
    const controlPlane = await startControlPlane(hub, directory, options)
    const { api } = controlPlane
    await Promise.all(nodes.map((one) => joinNode(one, api, env.KUBECONFIG)))
    return {
      ...controlPlane,
      ...openPods({ api, env, node, hosts, cniPath: binaries.cniPath }),
      directory,
      binaries,
      hub,
      nodes,
      node,
      hostPath,
      kubectl,
      apply: (items) =>
        kubectl(
          ['apply', '-f', '-'],
          typeof items === 'string' ? items : JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
        ),
      async installCrds() {
        await kubectl(['apply', '--server-side', '--force-conflicts', '-f', join(checkout, 'crds')])
        await kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
      },
      waitForProxies: async (...ips) => void (await Promise.all(nodes.map((one) => waitForRules(one, ips)))),
      stop,
    }
  } catch (error) {
    await stop()
    throw error
  }
}
