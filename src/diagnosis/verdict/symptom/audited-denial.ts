/** The policy behind a flow event with the verdict AUDIT: it would deny the connection, and audit mode lets that through. */

import type { Context } from '#diagnosis/context/context'
import { withEnforcementAssumed } from '#diagnosis/context/platform/enforcement'
import { withPublicAddress } from '#diagnosis/dependencies/resolve-external'
import type { SymptomQuestion } from '../question'
import { denialAt } from '../resolver-faults'
import { newCause } from '../route-verdict'
import type { Placed } from '../verdict'

export function auditedDenial(context: Context, { symptom, asked: [call] }: SymptomQuestion): Placed | undefined {
  if (symptom.isAudited !== true || call === undefined) return undefined
  const denial = denialAt(withPublicAddress(withEnforcementAssumed(context), call.dependency), 'policy')
  if (denial === undefined) return undefined
  return {
    cause: newCause('policy', 'warning', {
      code: denial.code,
      title: 'A policy would deny it, but audit mode lets it through',
      message: `without Cilium’s audit mode, ${denial.message}`,
      hint: `if the connection is wanted, allow it before audit mode ends: ${denial.hint}`,
    }),
  }
}
