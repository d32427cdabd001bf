/** Real TCP servers and clients for lab hosts. */
import { eventually } from './eventually'
import type { Host, LabProcess } from './host'

/** Answers HTTP on each port, over IPv4 and IPv6. */
export async function serve(host: Host, ...ports: readonly number[]): Promise<LabProcess> {
  const script = `for (const port of [${ports}])
    require('node:http').createServer((_, response) => response.end('ok')).listen(port, () => console.log(port))`
  const server = host.spawn([process.execPath, '-e', script])
  await eventually('the server to listen', () => server.stdout().split('\n').length > ports.length)
  return server
}

/** Whether a TCP handshake completes in time. */
export async function connects(from: Host, ip: string, port: number, timeoutSeconds = 1.5): Promise<boolean> {
  const client = from.spawn(['timeout', String(timeoutSeconds), 'bash', '-c', `exec 3<>/dev/tcp/${ip}/${port}`])
  return (await client.ended) === 0
}
