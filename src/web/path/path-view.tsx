/** Problems, whose search box leads to Explain: a dependency or URL by stages, and the path of its packets through the cluster or the user's files. */

import { skipToken, useQuery } from '@tanstack/react-query'
import { FileUp, X } from 'lucide-react'
import { type ReactNode, useEffect, useState } from 'react'
import { useLocation } from 'wouter'
import { canonicalIp } from '#base/ip'
import { datapaths } from '#diagnosis/context/environment/detect-environment'
import type { PathRequest } from '#query/map/describe-path'
import type { PathRecord } from '#wire/analysis-record'
import type { Question } from '#wire/dependency-record'
import { api, bodyOf } from '../api/client'
import { useTargets } from '../api/use-server'
import { HealthView } from '../health/health-view'
import { IconButton } from '../parts/controls'
import { EmptyState, Notice, QueryResultView } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { ExplainPage } from './dependency-page'
import { ExplainForm, protocols } from './explain-form'
import { analyzeFiles } from './local-files'
import { usePastedText } from './pasted-text'
import { PathDiagram } from './path-diagram'

export function PathView(): ReactNode {
  const { params, range, link } = useUrl()
  const asked = usePastedText()
  const [location, navigate] = useLocation()
  const isList = location !== '/path'
  const request = isList ? undefined : requestOf(params, asked.pasted)
  const [files, setFiles] = useState<readonly File[]>([])
  const add = (list: FileList | null | undefined): void => {
    const added = [...(list ?? [])]
    if (isList) navigate(link('/path'))
    setFiles((known) => [...new Map([...known, ...added].map((file) => [file.name, file])).values()])
  }
  useFileDrop(add)
  const isLocal = files.length > 0 && !isList
  const targets = useTargets()
  const question = isLocal ? undefined : questionOf(request)
  const dependency = useQuery({
    queryKey: ['dependency', question, range, asked.id],
    queryFn: question ? () => bodyOf(api.POST('/api/v1/explain', { body: { ...question, ...range } })) : skipToken,
    refetchInterval: ({ state }) => (state.data?.traffic === undefined ? false : 30_000),
  })
  const connection = dependency.data?.connection
  const traced = question ? connection && { ...request, ...connection, source: connection.source ?? '' } : request
  const remote = useQuery({
    queryKey: ['path', traced],
    queryFn:
      isLocal || traced === undefined
        ? skipToken
        : (): Promise<PathRecord> => bodyOf(api.GET('/api/v1/path', { params: { query: traced } })),
  })
  const local = useQuery({
    queryKey: ['local', request, files.map(({ name, size, lastModified }) => [name, size, lastModified])],
    queryFn: isLocal ? ({ signal }) => analyzeFiles({ files, request }, signal) : skipToken,
  })
  const intro = (
    <EmptyState title="Explain an error, a URL or a connection">
      Paste an error, or enter a URL or a Service, to see where its requests stop. Add a source to see its policies and
      every hop of its packets. You can also drop manifests or <code>iptables-save</code> output on this page. They are
      analyzed in your browser and never uploaded.
    </EmptyState>
  )
  return (
    <>
      <ExplainForm
        key={JSON.stringify(request)}
        isBrief={isList}
        request={request}
        targets={isLocal ? local.data?.targets : targets.data}
      >
        <label className="button not-on-phone">
          <FileUp /> Open files
          <input
            type="file"
            multiple
            className="visually-hidden"
            value=""
            onChange={(event) => add(event.target.files)}
          />
        </label>
      </ExplainForm>
      {isLocal && (
        <div className="toolbar chips">
          <span className="muted">Analyzing only these files, in your browser:</span>
          {files.map((file) => (
            <span key={file.name} className="chip">
              {file.name}
              <IconButton
                label={`Remove ${file.name}`}
                icon={X}
                onClick={() => setFiles(files.filter((other) => other !== file))}
              />
            </span>
          ))}
        </div>
      )}
      {isList ? (
        <HealthView />
      ) : isLocal ? (
        <QueryResultView query={local}>
          {({ path, error }) =>
            error !== undefined ? <Notice tone="bad">{error}</Notice> : path ? <PathDiagram path={path} /> : intro
          }
        </QueryResultView>
      ) : request === undefined ? (
        intro
      ) : question ? (
        <QueryResultView query={dependency} doing="Reading the evidence for this connection…">
          {(loaded) => (
            <PathDiagram path={connection && remote.data}>
              <ExplainPage result={loaded} question={question} />
            </PathDiagram>
          )}
        </QueryResultView>
      ) : (
        <QueryResultView query={remote}>{(path) => <PathDiagram path={path} />}</QueryResultView>
      )}
    </>
  )
}

function requestOf(params: URLSearchParams, pasted: string | undefined): PathRequest | undefined {
  const [to, port] = [params.get('target') ?? pasted, params.get('dport')]
  // An ICMP question is sent in a URL, which pasted text must not enter.
  const choices = protocols.filter((one) => one !== 'ICMP' || params.has('target') || canonicalIp(to ?? ''))
  const protocol = choices.find((one) => params.get('proto')?.startsWith(one)) ?? 'TCP'
  const datapath = datapaths.find((one) => one === params.get('datapath'))
  return to
    ? {
        source: params.get('source') ?? '',
        to,
        protocol,
        ...(datapath && { datapath }),
        ...(port && protocol !== 'ICMP' && { port }),
      }
    : undefined
}

/** ICMP has no Service and no response, so it gets only the path of its packets. */
function questionOf(request: PathRequest | undefined): Question | undefined {
  const { source, to, port, protocol = 'TCP' } = request ?? {}
  if (to === undefined || protocol === 'ICMP' || protocol === 'ICMPv6') return undefined
  // As in the CLI, a question without a port is about the ports of every protocol.
  return { to, ...((port || protocol !== 'TCP') && { protocol }), ...(source && { source }), ...(port && { port }) }
}

function useFileDrop(add: (files: FileList | undefined) => void): void {
  useEffect(() => {
    const stop = new AbortController()
    const accept = (event: DragEvent): void => {
      event.preventDefault()
      if (event.type === 'drop') add(event.dataTransfer?.files)
    }
    for (const type of ['dragover', 'drop'] as const) addEventListener(type, accept, { signal: stop.signal })
    return () => stop.abort()
  }, [add])
}
