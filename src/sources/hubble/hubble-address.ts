/** The address of a Hubble server, in the forms that the `hubble` command takes. */
import { badArgument } from '#base/failure'

export type HubbleAddress = {
  /** As the user wrote it. */
  readonly text: string
  /** In gRPC's name syntax. */
  readonly target: string
  readonly isSocket: boolean
  readonly isTls: boolean
}

export function parseHubbleAddress(text: string): HubbleAddress {
  const path = /^(?:unix:(?:\/\/)?)?(\/[^/].*)$/.exec(text)?.[1]
  if (path !== undefined) return { text, target: `unix:${path}`, isSocket: true, isTls: false }
  const [, scheme, host, port] = /^(?:(tls|tcp):\/\/)?([\w.-]+|\[[\da-f:.]+\]):(\d{1,5})$/i.exec(text) ?? []
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw badArgument(`--hubble ${text} is not an address; use HOST:PORT, tls://HOST:PORT or unix:///PATH`)
  return { text, target: `dns:${host}:${port}`, isSocket: false, isTls: scheme?.toLowerCase() === 'tls' }
}
