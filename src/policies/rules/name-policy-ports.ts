/** The ports that a policy for DNS names can have. */
import type { NamePolicyKind } from '#objects/model/policy-kinds'
import type { PolicyPort } from './rule-draft'

export function canHavePort({ form }: NamePolicyKind, { protocol, port, endPort }: PolicyPort): boolean {
  return typeof port === 'number' && (form === 'peers' || (endPort === undefined && protocol !== 'SCTP'))
}
