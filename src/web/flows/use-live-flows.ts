/** Follows the live flow stream. It uses fetch, because EventSource cannot send an Authorization header. */
import { EventSourceParserStream } from 'eventsource-parser/stream'
import { useEffect, useRef, useState } from 'react'
import type { FlowRecord } from '#wire/flow-record'
import { api, bodyOf } from '../api/client'

export type LiveFlows = { readonly flows: readonly FlowRecord[]; readonly problem: string | null }

type Tail = {
  readonly flows: Map<string, FlowRecord>
  lastId?: string | undefined
  problem: string | null
  isChanged: boolean
}

const maxFlows = 5000
const renderIntervalMs = 500
const reconnectMs = 3000

export const flowKey = ({ id, firstSeen }: FlowRecord): string => `${id} ${firstSeen.slice(0, 10)}`

/** The caller remounts when the filters change. After a pause, the stream resumes at the last event. */
export function useLiveFlows(filters: Readonly<Record<string, string[]>>, isOn: boolean): LiveFlows {
  const [query] = useState(filters)
  const [shown, setShown] = useState<LiveFlows>({ flows: [], problem: null })
  const { current: tail } = useRef<Tail>({ flows: new Map(), problem: null, isChanged: false })
  const [opened] = useState(Date.now)
  useEffect(() => {
    if (!isOn) return undefined
    const stop = new AbortController()
    void follow(tail, () => ({ ...query, since: `-${Math.ceil((Date.now() - opened) / 1000) + 5}s` }), stop.signal)
    const timer = setInterval(() => {
      if (tail.isChanged) setShown({ flows: [...tail.flows.values()], problem: tail.problem })
      tail.isChanged = false
    }, renderIntervalMs)
    return () => {
      stop.abort()
      clearInterval(timer)
    }
  }, [query, isOn, tail, opened])
  return shown
}

async function follow(tail: Tail, query: () => { readonly since: string }, signal: AbortSignal): Promise<void> {
  const report = (problem: string | null): void => void Object.assign(tail, { problem, isChanged: true })
  while (!signal.aborted) {
    let reason = ''
    try {
      const headers = { 'Last-Event-ID': tail.lastId }
      const body = await bodyOf(
        api.GET('/api/v1/flows/stream', { params: { query: query() }, headers, parseAs: 'stream', signal }),
      )
      report(null)
      const reader = body.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream()).getReader()
      for (let next = await reader.read(); !next.done; next = await reader.read()) {
        const { event, data, id } = next.value
        tail.lastId = id ?? tail.lastId
        if (event === 'flow') add(tail, JSON.parse(data))
        if (event === 'missed')
          report('The live tail skipped some flows. Add a filter, or reload to read them from storage.')
      }
    } catch (error) {
      reason = error instanceof Error ? error.message : ''
    }
    if (signal.aborted) return
    report(`The live tail is reconnecting. ${reason}`)
    await new Promise((resolve) => setTimeout(resolve, reconnectMs))
  }
}

function add(tail: Tail, flow: FlowRecord): void {
  tail.flows.delete(flowKey(flow))
  tail.flows.set(flowKey(flow), flow)
  if (tail.flows.size > maxFlows) tail.flows.delete(tail.flows.keys().next().value ?? '')
  tail.isChanged = true
}
