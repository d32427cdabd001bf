/** Options that the agent and the controller need in a cluster. */
import { type Command, InvalidArgumentError } from 'commander'
import type { CniDirectories } from '#agent/enforcement/cni/install-plugin'
import { badArgument } from '#base/failure'
import { parseEndpoint, printIp } from '#base/ip'
import type { ClusterClient } from '#sources/cluster/client'
import type { ClusterOptions } from '#sources/cluster/kubeconfig'
import type { Io } from '../io'

export type ListenAddress = { readonly address: string; readonly port: number } | 'none'
export type CniFlags = { readonly cniConfDir?: string; readonly cniBinDir: string; readonly cniRunDir: string }

/** `remedy` says how to run the command without a cluster. */
export async function requireCluster(io: Io, flags: ClusterOptions, remedy: string): Promise<ClusterClient> {
  const { connectCluster } = await import('#sources/cluster/client')
  const client = await connectCluster({ ...flags, environment: process.env, say: (line) => io.err(`${line}\n`) })
  if (client !== undefined) return client
  throw badArgument(`no kubeconfig or service account found; add --kubeconfig FILE, or ${remedy}`)
}

export function addCniOptions(command: Command): Command {
  return command
    .option('--cni-conf-dir <dir>', 'Manage the chained CNI plugin in this directory, such as /etc/cni/net.d')
    .option('--cni-bin-dir <dir>', 'Directory of CNI plugin binaries', '/opt/cni/bin')
    .option('--cni-run-dir <dir>', 'Directory for requests from the CNI plugin', '/run/portolan/cni')
}

export function cniDirectories({ cniConfDir, cniBinDir, cniRunDir }: CniFlags): CniDirectories | undefined {
  return cniConfDir === undefined
    ? undefined
    : { confDir: cniConfDir, binDir: cniBinDir, runDir: cniRunDir, hostRoot: process.env.PORTOLAN_HOST_ROOT }
}

export function asListenAddress(text: string): ListenAddress {
  if (text === 'none') return 'none'
  // Brackets are accepted for IPv4 too, so a manifest can use [$(POD_IP)]:PORT with either family.
  const parsed = parseEndpoint(text.replace(/^localhost:/, '127.0.0.1:').replace(/^\[([\d.]+)\]/, '$1'))
  if (parsed?.port !== undefined) return { address: printIp(parsed.ip), port: parsed.port }
  throw new InvalidArgumentError(
    `"${text}" is not an address: use IP:PORT such as 127.0.0.1:9179, [IP]:PORT for IPv6, or none.`,
  )
}

/** Resolves to the name of the first termination signal. */
export function waitForInterrupt(): Promise<string> {
  return new Promise((done) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => done(signal))
  })
}
