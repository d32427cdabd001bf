/** The options of `portolan agent` that name a Hubble server. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument } from '#base/failure'
import type { ClusterClient } from '#sources/cluster/client'
import { parseHubbleAddress } from '#sources/hubble/hubble-address'
import type { HubbleServer } from '#sources/hubble/observer-client'

export type HubbleFlags = {
  readonly hubble?: string
  readonly hubbleTlsSecret?: string
  readonly hubbleTlsDir?: string
  readonly hubbleServerName?: string
}

export function addHubbleOptions(agent: Command): Command {
  return agent
    .addOption(
      new Option(
        '--hubble <address>',
        "Read flows from Hubble Relay (HOST:PORT), or with --node from a node's socket (unix:///PATH)",
      ).conflicts(['hubbleFile', 'captureEntries']),
    )
    .addOption(
      new Option('--hubble-tls-secret <ns/name>', 'Secret with ca.crt, tls.crt and tls.key for --hubble')
        .argParser(asSecret)
        .conflicts('hubbleTlsDir'),
    )
    .option('--hubble-tls-dir <dir>', 'Directory with those files')
    .option('--hubble-server-name <name>', "The name in the server's certificate (default: its host)", asServerName)
}

export function checkHubbleAddress({ hubble, node }: HubbleFlags & { readonly node?: string }): void {
  if (hubble !== undefined && parseHubbleAddress(hubble).isSocket && node === undefined)
    throw badArgument('a socket has the flows of one node; add --node, or use the address of Hubble Relay')
}

/** A bad directory is a usage error. A Secret can appear later, so the agent waits for it. */
export async function hubbleServerOf(
  address: string,
  flags: HubbleFlags,
  client: ClusterClient,
): Promise<HubbleServer> {
  const { readCertificateDirectory, readCertificateSecret } = await import('#sources/hubble/read-certificates')
  const { hubbleTlsDir: directory, hubbleTlsSecret: secret } = flags
  const server = { address: parseHubbleAddress(address), serverName: flags.hubbleServerName }
  if (secret !== undefined) return { ...server, readCertificates: () => readCertificateSecret(client, secret) }
  if (directory === undefined) return server
  await readCertificateDirectory(directory)
  return { ...server, readCertificates: () => readCertificateDirectory(directory) }
}

function asSecret(text: string): string {
  if (/^[a-z0-9][-a-z0-9]*\/[a-z0-9][-.a-z0-9]*$/.test(text)) return text
  throw new InvalidArgumentError('Specify NAMESPACE/NAME, such as kube-system/hubble-relay-client-certs.')
}

function asServerName(text: string): string {
  if (/^\w[-.\w]{0,252}$/.test(text)) return text
  throw new InvalidArgumentError('Specify a DNS name, such as instance.hubble-relay.cilium.io.')
}
