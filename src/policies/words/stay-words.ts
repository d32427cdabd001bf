/** Why `policy import` leaves a policy as it is, and what the user can do about it. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { StayReason } from '#policies/import/found-policy'

export function wordStayReason(reason: StayReason, namespace: string): string {
  switch (reason.kind) {
    case 'unselected':
      return 'the command does not name it.'
    case 'platform':
      return shellCommand`${namespace} belongs to the platform. If the policy is yours, import again with -n ${namespace}.`
    case 'generated':
      return `a program generates ${reason.file}, and would restore it. If you maintain that file, delete the comment that says so.`
    case 'chart':
      return `the chart ${reason.chart} renders it. To import it, move its rendered text to a plain file, and turn it off in the chart.`
    case 'untraced':
      return 'a remote base, a chart or a generator renders it. To import it, move its rendered text to a plain file.'
    case 'owned':
      return `${reason.owner} manages it, and would restore it. Import the files from which it comes.`
    case 'placeholder':
      return 'it has a variable or a placeholder, which a line cannot have. Write out the value, and import again.'
    case 'invalid':
      return `it cannot be read exactly: ${reason.problem}. Correct that, and import again.`
    case 'rejected':
      return `Cilium rejects it, so it has no effect: ${reason.problem}. Correct or delete it, and import again.`
    case 'hook':
      return 'it is a hook, which exists only during a deployment. Keep it.'
    case 'patched':
      return 'a patch changes it. Put the result into a policy of the overlay, delete the patch, and import again.'
    case 'patched-elsewhere':
      return `a patch of ${joinWithLimit(reason.users, 3)} changes or deletes it, and would fail without it. Move the policy to the overlays that need it, delete the patch, and import again.`
    case 'duplicate':
      return `${reason.place} defines it too. Delete one of them, and import again.`
    case 'no-namespace':
      return 'no file names its namespace. Import again with -n NAMESPACE.'
    case 'not-removable':
      return 'Portolan cannot take it out of its file. Move it to a regular YAML file of its own.'
    case 'unrendered':
      return `nothing can be proved, because ${reason.name} cannot be rendered: ${reason.problem}. Correct that, and import again.`
    case 'shared':
      return `its file is also deployed by ${joinWithLimit(reason.users, 3)}, for which no cluster is declared.`
    case 'tied': {
      const where = [reason.namespace && `the namespace ${reason.namespace}`, reason.cluster]
        .filter(Boolean)
        .join(' of ')
      const step = reason.isUnselected
        ? 'which the command does not name. Import both at once'
        : 'where it stays. Settle that first'
      return `its file also goes to ${where || 'an unknown namespace'}, ${step}.`
    }
    case 'held':
      return `${reason.deployer} would lose it, and another deployer has the rest of ${namespace}, but ${reason.hold}. Move it beside the default deny, and import again.`
    case 'undeployed-folder':
      return `${reason.deployer} would lose it, and does not deploy ${reason.folder}. List that folder there, and import again.`
    case 'partial-source':
      return `the source of ${reason.deployer} leaves out ${reason.directory}. Add that directory to the source, and import again.`
    case 'searched':
      return `${reason.deployer} takes plain files from ${reason.directory}, and so cannot list a folder. Give it a kustomization, and import again.`
    case 'no-overlay':
      return `several clusters or namespaces deploy ${reason.directory} as it is. Give each an overlay that lists it, and import again.`
    case 'changed':
      return `after its import, ${reason.problem}. Keep it, or change that deployer and import again.`
    case 'unsupported-kind':
      return 'only a NetworkPolicy or a CiliumNetworkPolicy becomes lines. Keep it.'
    case 'no-default-deny':
      if (reason.unread !== undefined)
        return `the default deny of ${namespace} seems to be ${reason.unread}, which the import cannot use. Settle that one first, or name its directory too.`
      return `${namespace} has no default deny for ${reason.direction}, and no line can isolate single pods. Close it with portolan policy review, and import again.`
    case 'field':
      return `no line can express ${reason.path}. Move that rule to a policy of its own, and import again.`
    case 'denied':
      return 'a deny line has a connection that it admits. Delete that rule or that line, and import again.'
    default:
      return reason satisfies never
  }
}
