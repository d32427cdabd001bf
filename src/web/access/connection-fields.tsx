/** The fields for the client, the server and the ports of a connection, which complete workloads and their ports. */
import { ArrowLeftRight } from 'lucide-react'
import { type ReactNode, useMemo } from 'react'
import { errorMessageOf } from '#base/failure'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { printEnd, printPorts } from '#policies/patterns/pattern'
import { type Connection, patternOfConnection } from '#query/inbox/access/access-change'
import type { WorkloadChoice } from '#query/inbox/access/find-workload'
import { Completion } from '../parts/completion'
import { IconButton } from '../parts/controls'
import { Notice } from '../parts/states'

type ConnectionFieldsProps = {
  readonly value: Connection
  readonly workloads: readonly WorkloadChoice[]
  /** Unset if empty ports mean every port. */
  readonly needsPorts: boolean
  readonly onChange: (value: Connection) => void
}

export function ConnectionFields({ value, workloads, needsPorts, onChange }: ConnectionFieldsProps): ReactNode {
  const { client, server, ports } = value
  const names = useMemo(() => namesOfEnds(workloads), [workloads])
  const withServer = (next: Connection): Connection => {
    const isProposed = ports === proposedPorts(workloads, server)
    return needsPorts && isProposed ? { ...next, ports: proposedPorts(workloads, next.server) } : next
  }
  return (
    <>
      <div className="pattern-fields">
        <Completion
          label="Client"
          value={client}
          names={names}
          placeholder="namespace/name"
          starts={client === '' || server !== ''}
          onChange={(text) => onChange({ ...value, client: text })}
        />
        <IconButton
          label="Swap the client and the server"
          icon={ArrowLeftRight}
          onClick={() => onChange(withServer({ ports, client: server, server: client }))}
        />
        <Completion
          label="Server"
          value={server}
          names={names}
          placeholder="namespace/name"
          starts={client !== '' && server === ''}
          onChange={(text) => onChange(withServer({ ...value, server: text }))}
        />
        <Completion
          label="Ports"
          value={ports}
          names={portsOf(workloads, server)}
          placeholder={needsPorts ? '443' : 'all'}
          onChange={(text) => onChange({ ...value, ports: text })}
        />
      </div>
      {[...new Set([client.trim(), server.trim()])]
        .filter((end) => isUnknownWorkload(end, names))
        .map((end) => (
          <Notice key={end}>No present workload is named {end}. Check the spelling.</Notice>
        ))}
      <small>
        An end can also be a namespace such as <code>shop/*</code>, a label such as <code>lab/component=notebook</code>,
        a name such as <code>*.example.org</code>, or a range such as <code>10.20.0.0/22</code>.
      </small>
    </>
  )
}

type ParsedFields =
  | { readonly kind: 'connection'; readonly connection: Connection }
  | { readonly kind: 'mistake'; readonly message: string }

/** Returns the connection as the server prints it, so that it equals that of its row. */
export function parseFields({ client, server, ports }: Connection): ParsedFields {
  try {
    const text = patternOfConnection({ client: client.trim(), server: server.trim(), ports: ports.trim() })
    const pattern = parsePattern(text, 'The connection')
    const connection = {
      client: printEnd(pattern.client),
      server: printEnd(pattern.server),
      ports: pattern.ports ? printPorts(pattern.ports) : '',
    }
    return { kind: 'connection', connection }
  } catch (error) {
    return { kind: 'mistake', message: errorMessageOf(error) }
  }
}

/** Splits a pattern into the fields. An offered pattern can have a placeholder for its client, so it need not parse. */
export function fieldsOfPattern(pattern: string): Connection {
  const [, client = '', server = '', ports = ''] = /^(.*?)\s*->\s*(.*?)(?::([^:\]]*))?$/.exec(pattern) ?? []
  return { client: client === 'CLIENT' ? '' : client, server, ports }
}

/** Returns the port of a server that has only one. */
export function proposedPorts(workloads: readonly WorkloadChoice[], server: string): string {
  const [only = '', other] = portsOf(workloads, server)
  return other === undefined ? only : ''
}

function portsOf(workloads: readonly WorkloadChoice[], server: string): readonly string[] {
  return workloads.find(({ name }) => name === server.trim())?.ports ?? []
}

/**
 * True if the end looks like a workload, and no known name starts with it.
 * This is only a hint, because the files can deploy a workload that does not run yet.
 */
function isUnknownWorkload(end: string, names: readonly string[]): boolean {
  return /^[a-z][a-z\d-]*\/[a-z\d.-]+$/.test(end) && !names.some((name) => name.startsWith(end))
}

function namesOfEnds(workloads: readonly WorkloadChoice[]): readonly string[] {
  const namespaces = new Set(workloads.map(({ name }) => `${name.split('/')[0]}/*`))
  return [...workloads.map(({ name }) => name), ...namespaces, 'internet', 'nodes', 'api-server', '*']
}
