/** Reports the external addresses that a workload declares and that its Istio sidecar blocks. */
import { connectionsOf } from '#diagnosis/checks/breaks'
import { meshVerdictByName } from '#diagnosis/dependencies/resolve-external'
import { meshKinds } from '#objects/model/mesh'
import { placeOf } from '../fault'
import { defineRule } from '../rule'
import { completenessIn, resolutionsIn } from '../scope'

export const meshEgressRule = defineRule({
  codes: {
    'check.mesh-egress-blocked': {
      severity: 'error',
      meaning:
        'The mesh allows only registered destinations, and no ServiceEntry declares a host that a workload names. A note if the input is not complete.',
      fix: 'Add a ServiceEntry for the host and port.',
    },
  },
  kinds: meshKinds,
  *run(scope) {
    const { cluster } = scope.context
    for (const resolution of resolutionsIn(scope)) {
      const { from, path, target, doubt } = resolution.dependency
      const verdict = doubt === undefined ? meshVerdictByName(scope.context, resolution) : undefined
      if (verdict?.decision !== 'denied') continue
      const isUnread = [...cluster.gaps.values()].some(({ kind }) => kind === 'ServiceEntry')
      yield {
        code: 'check.mesh-egress-blocked',
        ...placeOf(from, path),
        message: `${path} refers to ${target}, but ${verdict.sentence}`,
        proof: !isUnread && completenessIn(scope, 'Service', from.namespace) === 'complete' ? 'certain' : 'possible',
        breaks: [connectionsOf(resolution, 'policy')],
        cause: { kind: 'absent', what: `ServiceEntry for ${target}` },
      }
    }
  },
})
