/** The Problems page: findings with their fixes, recorded failures and changes, agents, storage and TrafficPolicy bindings. */

import { useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { judgeAgents, noAgentNote, notesOfAgent } from '#query/agents/agent-status'
import type { ChecksRecord } from '#wire/analysis-record'
import { api, bodyOf } from '../api/client'
import { useChecks } from '../api/use-checks'
import { useServer } from '../api/use-server'
import { SegmentedControl } from '../parts/controls'
import { FindingList } from '../parts/finding-list'
import { printAgo, printTime } from '../parts/format'
import { QueryResultView } from '../parts/states'
import { Badge } from '../parts/verdict'
import { useUrl } from '../shell/use-url'
import { RecordedConnections } from '../top/top-view'
import { needsSpace, Storage, useStorage } from './storage'

const maxFindings = 500

export function HealthView(): ReactNode {
  const hasFlows = useServer().data?.hasFlows === true
  const checks = useChecks()
  const agents = useAgents(hasFlows)
  const { items = [], nodesWithoutAgent = [] } = agents.data ?? {}
  const hasAgentProblem = items.length > 0 && !judgeAgents(items, nodesWithoutAgent).isHealthy
  const storage = useStorage(hasFlows)
  return (
    <div className="page stack">
      {storage && needsSpace(storage) && <Storage storage={storage} />}
      {hasFlows && hasAgentProblem && <Agents agents={agents} />}
      <QueryResultView query={checks} doing="Checking the objects, the nodes and the traffic of the cluster…">
        {(loaded) => <Findings {...loaded} />}
      </QueryResultView>
      {hasFlows && <RecordedConnections />}
      {hasFlows && !hasAgentProblem && <Agents agents={agents} />}
      {storage && !needsSpace(storage) && <Storage storage={storage} />}
      {checks.data && checks.data.bindings.length > 0 && <Bindings bindings={checks.data.bindings} />}
    </div>
  )
}

function Findings({ findings, checked, checkedAt, notChecked }: ChecksRecord): ReactNode {
  const { params, update } = useUrl()
  const problems = findings.filter(({ severity }) => severity !== 'info')
  const notes = findings.filter(({ severity }) => severity === 'info')
  const tab = params.get('show') === 'notes' ? 'notes' : 'problems'
  const shown = tab === 'notes' ? notes : problems
  return (
    <section className="box section">
      <header>
        <h2>Problems now</h2>
        <SegmentedControl
          label="Severity"
          value={tab}
          onChange={(show) => update({ show })}
          options={[
            { value: 'problems', label: `Problems (${problems.length})` },
            { value: 'notes', label: `Notes (${notes.length})` },
          ]}
        />
      </header>
      {shown.length === 0 ? <p>No {tab} found.</p> : <FindingList findings={shown.slice(0, maxFindings)} showsObject />}
      <p className="muted">
        Checked {checked}, {printAgo(checkedAt)}.{notChecked.map((text) => ` Not checked: ${text}.`)}
      </p>
      {shown.length > maxFindings && <p>Showing the first {maxFindings}.</p>}
    </section>
  )
}

const agentStates = {
  ok: ['good', 'Healthy'],
  degraded: ['warn', 'Degraded'],
  silent: ['bad', 'Not reporting'],
} as const

const useAgents = (enabled: boolean) =>
  useQuery({ queryKey: ['agents'], queryFn: () => bodyOf(api.GET('/api/v1/agents')), refetchInterval: 5000, enabled })

function Agents({ agents }: { readonly agents: ReturnType<typeof useAgents> }): ReactNode {
  const { items = [], nodesWithoutAgent = [] } = agents.data ?? {}
  const { isHealthy, summary } = judgeAgents(items, nodesWithoutAgent)
  return (
    <section className="box section" aria-label="Agents">
      <header>
        <h2>Agents</h2>
        {items.length > 0 && <Badge tone={isHealthy ? 'good' : 'bad'}>{summary}</Badge>}
      </header>
      <QueryResultView query={agents}>
        {() =>
          items.length === 0 ? (
            <p>
              No agent has reported. Run <code>portolan agent --broker URL</code> on each node, or install the Helm
              chart.
            </p>
          ) : (
            <table>
              <thead>
                <tr>
                  <th>Node</th>
                  <th>Status</th>
                  <th>Flow source</th>
                  <th>Enforcement</th>
                  <th>Pods</th>
                  <th>Lost events</th>
                  <th>Last report</th>
                </tr>
              </thead>
              <tbody>
                {nodesWithoutAgent.map((node) => (
                  <tr key={node}>
                    <td>
                      <b>{node}</b>
                    </td>
                    <td colSpan={6}>
                      <Badge tone="bad">No agent</Badge>
                      <small>{noAgentNote}</small>
                    </td>
                  </tr>
                ))}
                {items.map((agent) => (
                  <tr key={agent.node}>
                    <td>
                      <b>{agent.node}</b>
                    </td>
                    <td>
                      <Badge tone={agentStates[agent.health][0]}>{agentStates[agent.health][1]}</Badge>
                      {notesOfAgent(agent).map((note) => (
                        <small key={note}>{note}</small>
                      ))}
                    </td>
                    <td>{agent.source}</td>
                    <td>{agent.mode}</td>
                    <td>{agent.pods}</td>
                    <td>{Object.values<number>(agent.lost).reduce((sum, count) => sum + count, 0)}</td>
                    <td>{printTime(agent.lastReport)}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          )
        }
      </QueryResultView>
    </section>
  )
}

function Bindings({ bindings }: Pick<ChecksRecord, 'bindings'>): ReactNode {
  return (
    <section className="box section">
      <header>
        <h2>TrafficPolicy bindings</h2>
      </header>
      <table>
        <thead>
          <tr>
            <th>Binding</th>
            <th>Installed</th>
            <th>Enforcing</th>
          </tr>
        </thead>
        <tbody>
          {bindings.map(({ namespace, name, installed, enforcing }) => (
            <tr key={`${namespace}/${name}`}>
              <td>
                <b>
                  {namespace}/{name}
                </b>
              </td>
              <ConditionCell {...installed} />
              <ConditionCell {...enforcing} />
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

function ConditionCell({ status, message }: ChecksRecord['bindings'][number]['installed']): ReactNode {
  return (
    <td>
      <Badge tone={status === 'True' ? 'good' : status === 'False' ? 'bad' : 'plain'}>{status}</Badge>
      <small>{message}</small>
    </td>
  )
}
