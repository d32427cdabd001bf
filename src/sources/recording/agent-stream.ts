/** Copies the agent into a running pod through exec, and serves it over that stream. */

import { StringDecoder } from 'node:string_decoder'
import { parseJsonOrUndefined, recordOf } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { ServiceName } from '#objects/model/cause'
import type { ClusterSession } from '../cluster/login'
import { execChannels, execPath } from '../pods/exec-command'
import { type Channels, openChannels } from '../pods/pod-api'
import { agentContainer, loadCommand } from './agent-job'
import {
  type AgentDelivery,
  agentPatienceMs,
  createMessageReader,
  heartbeatIntervalMs,
  type MessageOfAgent,
  type MessageToAgent,
} from './agent-messages'
import { type AgentBackends, serveAgent } from './serve-agent'

export type AgentStreamOptions = AgentBackends & {
  readonly session: ClusterSession
  readonly version: string
  /** The packed agent for each architecture. */
  readonly files: ReadonlyMap<string, string>
  /** Makes the agent send its last report and exit. */
  readonly signal: AbortSignal
  /** Receives the API server's message if it does not start the exec. */
  readonly refused: (message: string) => void
}

/** Proxies in front of an API server can limit the size of a WebSocket message. */
const maxMessageBytes = 32 * 1024
const stopTimeoutMs = 6000

/** Resolves when the stream has ended, with the reason. */
export async function runAgentStream(pod: ServiceName, options: AgentStreamOptions): Promise<string> {
  const { session, node, version, files, signal } = options
  let channels: Channels | undefined
  let end: (reason: string) => void = () => undefined
  const ended = new Promise<string>((resolve) => {
    end = resolve
  })
  let phase: 'opening' | 'loading' | 'running' = 'opening'
  const said = { errors: '', status: '' }

  function send(message: MessageToAgent | AgentDelivery): void {
    const bytes = Buffer.from(`${JSON.stringify(message)}\n`)
    for (let at = 0; at < bytes.length; at += maxMessageBytes)
      channels?.send(execChannels.input, bytes.subarray(at, at + maxMessageBytes))
  }

  const server = serveAgent(options, send)
  const read = createMessageReader<MessageOfAgent>((message) => {
    if (message.kind === 'cancel') server.cancel(message.id)
    else if (message.kind !== 'loader') {
      phase = 'running'
      server.serve(message)
    } else if (phase === 'opening') {
      phase = 'loading'
      const packed = files.get(message.architecture)
      if (packed === undefined) end('Portolan has no agent for the architecture of this node')
      // The first message can arrive before `openChannels` has resolved.
      else setImmediate(send, { node, version, files: packed })
    }
  })
  const decoder = new StringDecoder()
  // An agent reports at least every three seconds.
  const silence = setTimeout(end, agentPatienceMs, `it has sent nothing for ${agentPatienceMs / 1000} s`)
  // The loader reads only the delivery, so nothing else may follow that until the agent runs.
  const heartbeats = setInterval(() => phase === 'running' && send({ kind: 'heartbeat' }), heartbeatIntervalMs)
  const stop = (): void => {
    if (phase === 'running') send({ kind: 'stop' })
    setTimeout(end, phase === 'running' ? stopTimeoutMs : 0, 'it was stopped').unref()
  }
  signal.addEventListener('abort', stop)
  try {
    const opened = await openChannels(
      session,
      execPath(pod, { container: agentContainer, command: loadCommand }, { hasInput: true }),
      {
        data(number, data) {
          if (number === execChannels.errors) said.errors = (said.errors + data.toString()).slice(0, 20_000)
          else if (number === execChannels.status) said.status = (said.status + data.toString()).slice(0, 20_000)
          else if (read(decoder.write(data))) silence.refresh()
          else end('its output is not that of an agent')
        },
        closed: () => end(describeEnd(said)),
        refused: options.refused,
      },
    )
    if (typeof opened === 'string') return opened
    channels = opened
    return await ended
  } finally {
    signal.removeEventListener('abort', stop)
    clearTimeout(silence)
    clearInterval(heartbeats)
    server.close()
    channels?.close()
  }
}

function describeEnd({ errors, status }: { readonly errors: string; readonly status: string }): string {
  const { message } = recordOf(parseJsonOrUndefined(status))
  // Node.js prints the source line and the stack around the message of an uncaught error.
  const reason =
    /^\w*Error\b.*/m.exec(errors)?.[0] ?? message ?? (status === '' ? 'the stream was cut' : 'it has exited')
  return escapeControlCharacters(String(reason).slice(0, 500))
}
