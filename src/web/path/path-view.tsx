/** The Explain view: a dependency or URL by stages, and the path of its packets through the cluster or the user's files. */

import { skipToken, useQuery } from '@tanstack/react-query'
import { FileUp, X } from 'lucide-react'
import { type ReactNode, useEffect, useId, useState } from 'react'
import { datapaths } from '#context/environment/detect-environment'
import type { PathRequest } from '#query/map/describe-path'
import type { PathRecord } from '#wire/analysis-record'
import type { Question } from '#wire/dependency-record'
import type { TargetList } from '#wire/map-record'
import { api, bodyOf } from '../api/client'
import { useTargets } from '../api/use-server'
import { IconButton } from '../parts/controls'
import { EmptyState, Notice, QueryResultView } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { DependencyPage } from './dependency-page'
import { analyzeFiles } from './local-files'
import { PathDiagram } from './path-diagram'

const protocols = ['TCP', 'UDP', 'SCTP', 'ICMP'] as const

export function PathView(): ReactNode {
  const { params, range } = useUrl()
  const request = requestOf(params)
  const [files, setFiles] = useState<readonly File[]>([])
  const add = (list: FileList | null | undefined): void => {
    const added = [...(list ?? [])]
    setFiles((known) => [...new Map([...known, ...added].map((file) => [file.name, file])).values()])
  }
  useFileDrop(add)
  const isLocal = files.length > 0
  const targets = useTargets()
  const question = isLocal ? undefined : questionOf(request)
  const dependency = useQuery({
    queryKey: ['dependency', question, range],
    queryFn: question
      ? () => bodyOf(api.GET('/api/v1/dependency', { params: { query: { ...question, ...range } } }))
      : skipToken,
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
    <EmptyState title="Explain a URL or a connection">
      Enter a URL, a DNS name or a Service to see where requests to it stop. Add a source to see its policies and every
      hop of its packets. You can also drop manifests or <code>iptables-save</code> output on this page. They are
      analyzed in your browser and never uploaded.
    </EmptyState>
  )
  return (
    <>
      <PathForm key={JSON.stringify(request)} request={request} targets={isLocal ? local.data?.targets : targets.data}>
        <label className="button">
          <FileUp /> Open files
          <input
            type="file"
            multiple
            className="visually-hidden"
            value=""
            onChange={(event) => add(event.target.files)}
          />
        </label>
      </PathForm>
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
      {isLocal ? (
        <QueryResultView query={local}>
          {({ path, error }) =>
            error !== undefined ? <Notice tone="bad">{error}</Notice> : path ? <PathDiagram path={path} /> : intro
          }
        </QueryResultView>
      ) : request === undefined ? (
        intro
      ) : question ? (
        <QueryResultView query={dependency}>
          {(loaded) => (
            <PathDiagram path={connection && remote.data}>
              <DependencyPage dependency={loaded} question={question} />
            </PathDiagram>
          )}
        </QueryResultView>
      ) : (
        <QueryResultView query={remote}>{(path) => <PathDiagram path={path} />}</QueryResultView>
      )}
    </>
  )
}

function requestOf(params: URLSearchParams): PathRequest | undefined {
  const [to, port] = [params.get('target'), params.get('dport')]
  const protocol = protocols.find((one) => params.get('proto')?.startsWith(one)) ?? 'TCP'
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
  return { to, protocol, ...(source && { source }), ...(port && { port }) }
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

type FormProps = {
  readonly request: PathRequest | undefined
  readonly targets: TargetList | undefined
  readonly children: ReactNode
}

function PathForm({ request, targets, children }: FormProps): ReactNode {
  const { update } = useUrl()
  const [sourceList, targetList] = [useId(), useId()]
  const sources = [
    ...(targets?.workloads ?? []).map((name) => name.toLowerCase()),
    ...(targets?.nodes ?? []),
    'internet',
  ]
  const submit = (form: FormData): void =>
    update({
      ...Object.fromEntries([...form].map(([name, value]) => [name, String(value).trim() || null])),
      step: null,
    })
  return (
    <form className="toolbar path-form" action={submit}>
      <label className="field wide">
        Source
        <input
          name="source"
          list={sourceList}
          defaultValue={request?.source}
          placeholder="Any client, or a workload, pod or IP"
          autoComplete="off"
        />
      </label>
      <label className="field wide">
        Target
        <input
          name="target"
          required
          list={targetList}
          defaultValue={request?.to}
          placeholder="URL, DNS name, Service, workload or IP"
          autoComplete="off"
        />
      </label>
      <label className="field">
        Port
        <input name="dport" type="number" min={1} max={65535} defaultValue={request?.port} />
      </label>
      <label className="field">
        Protocol
        <select name="proto" defaultValue={request?.protocol}>
          {protocols.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      <label className="field">
        Datapath
        <select name="datapath" defaultValue={request?.datapath}>
          <option value="">Detect</option>
          {datapaths.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      <button type="submit" className="button primary">
        Explain
      </button>
      <span className="spacer" />
      {children}
      <datalist id={sourceList}>
        {sources.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <datalist id={targetList}>
        {[...(targets?.services ?? []), ...sources].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </form>
  )
}
