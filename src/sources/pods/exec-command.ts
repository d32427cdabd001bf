/** Runs a short command in a container, and returns what it prints. */

import { parseJsonOrUndefined, recordOf } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { ServiceName } from '#objects/model/cause'
import type { ClusterSession } from '../cluster/login'
import { openChannels, podPath } from './pod-api'

export type ExecRequest = { readonly container: string; readonly command: readonly string[] }

export const execChannels = { input: 0, output: 1, errors: 2, status: 3 } as const

export function execPath(pod: ServiceName, { container, command }: ExecRequest, { hasInput = false } = {}): string {
  const query = new URLSearchParams({ container, stdin: String(hasInput), stdout: 'true', stderr: 'true' })
  for (const word of command) query.append('command', word)
  return `${podPath(pod)}/exec?${query}`
}

const maxOutputLength = 100_000

/** `problem` says why the command did not succeed. `serverMessage` is set if the API server did not start it. */
export async function execCommand(
  session: ClusterSession,
  pod: ServiceName,
  request: ExecRequest & { readonly timeoutMs: number },
): Promise<{ readonly output: string } | { readonly problem: string; readonly serverMessage?: string | undefined }> {
  let serverMessage: string | undefined
  const texts = new Map<number, string>()
  let close: () => void = () => undefined
  const closed = new Promise<void>((resolve) => {
    close = resolve
  })
  const channels = await openChannels(session, execPath(pod, request), {
    data: (number, data) => texts.set(number, `${texts.get(number) ?? ''}${data}`.slice(0, maxOutputLength)),
    closed: () => close(),
    refused(message) {
      serverMessage = message
    },
  })
  if (typeof channels === 'string') return { problem: channels, serverMessage }
  const timer = setTimeout(close, request.timeoutMs)
  await closed
  clearTimeout(timer)
  channels.close()
  const { status, message = 'the command did not finish' } = recordOf(
    parseJsonOrUndefined(texts.get(execChannels.status) ?? ''),
  )
  if (status === 'Success') return { output: texts.get(execChannels.output) ?? '' }
  return { problem: escapeControlCharacters(String(message).slice(0, 500)) }
}
