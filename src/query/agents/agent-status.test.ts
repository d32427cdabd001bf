import { expect, test } from 'vitest'
import { judgeAgents } from './agent-status'

test.each([
  [['ok', 'ok'], [], true, '2 of 2 agents healthy'],
  [['ok', 'degraded'], [], false, '1 of 2 agents healthy'],
  [['ok'], ['node-b'], false, '1 of 1 agent healthy, and 1 node without an agent'],
  [[], [], false, '0 of 0 agents healthy'],
])('agents that are %j, beside the nodes %j', (states, bareNodes, isHealthy, summary) => {
  const agents = states.map((health) => ({ health }))
  expect(judgeAgents(agents, bareNodes)).toEqual({ isHealthy, summary })
})
