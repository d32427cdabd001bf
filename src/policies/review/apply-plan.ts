/** How the reviewed files get into the cluster. A front end that knows their paths fills this in. */

import type { ShiftedRules } from '#policies/apply/shifted-rules'
import type { LeftOutPolicy } from '#policies/files/deployed-state'

/** The manifest of an object that would deploy a directory. It belongs in `file`, which `kustomization` must list. */
export type DeployerDraft = {
  readonly kind: 'Application' | 'Kustomization'
  readonly text: string
  readonly file?: string
  readonly kustomization?: string
  /** A setting that would stop the draft from working, such as `sourceRepos` of `AppProject team`. */
  readonly obstacle?: { readonly setting: string; readonly owner: string }
}

/** `unapplied` is null without the cluster's objects. `by` deploys the files from Git, and `apply` is for the rest. */
export type Deployment = {
  readonly unapplied: readonly string[] | null
  readonly leftOut: readonly LeftOutPolicy[]
  readonly by: readonly string[]
  readonly apply: readonly string[]
  /** Replaces the commands if a chart has values: all directories with policies, the default deny's last. */
  readonly pipeline?: readonly string[]
  /** Set if Helm has applied the policies, and the files are only its output. */
  readonly isRender?: true
  /** The directory with policies that nothing in the repository deploys. */
  readonly separate?: string
  /** What to add, so that Argo CD or Flux deploys `separate`. */
  readonly deployer?: DeployerDraft
  /** Set if Helm can apply the default deny before a policy that allows traffic. */
  readonly closesEarly?: true
  /** Set if the deployer can cut a call on the way, unless a trial comes first. That trial `opens` no workload. */
  readonly trial?: { readonly namespace: string; readonly opens: readonly string[] }
  /** Set if deploying the policies for every pod before the others prevents that too. */
  readonly isBaselineFirst?: true
  readonly shiftedRules?: ShiftedRules
}

/** The steps for the deny policies of the guarantees. */
export type DenyApply = {
  /** Whether the cluster lacks some of them. */
  readonly isDue: boolean
  /** It is empty if they are deployed with other files. */
  readonly commands: readonly string[]
  /** Each with its API group. */
  readonly kinds: readonly string[]
  readonly deployers: readonly { readonly mark: string; readonly tool: 'Argo CD' | 'Flux' }[]
  /** The command that deletes the applied policies that the files no longer have. */
  readonly deletions: readonly string[]
}

export type ApplyPlan = {
  readonly denyPolicies?: DenyApply | undefined
  /** The deployments that are safe now, and that the cluster lacks. */
  readonly due: readonly Deployment[]
  /** The applied policies that the files lack. */
  readonly leftOut: readonly LeftOutPolicy[]
  /** Whether the files are ready, and the cluster has them. */
  readonly isApplied: boolean
  /** The namespaces whose files differ from the cluster, and must wait until their review is READY. */
  readonly waiting: readonly string[]
  /** Those of `waiting` that this review does not judge, so that its status says nothing about their files. */
  readonly unreviewed: readonly string[]
  /** The namespaces that are ready, and have no commands here because those of a repair close no namespace. */
  readonly others: readonly string[]
  /** Applies the files, so that they are enforced at once. */
  readonly enforce: readonly string[]
  /** Applies them under a trial of a week. It is empty if they close no further namespace. */
  readonly watch: readonly string[]
  /** Ends the trial of `watch`. It is set if Argo CD or Flux deploys the files. */
  readonly endTrial?: readonly string[]
  /** Set if a merge or an upgrade can cut a call. The commands start and end a trial that prevents it. */
  readonly bridge: Readonly<Record<'start' | 'end', readonly string[]>> | undefined
  /** The applied policies that the files lack, and that `enforce` deletes. */
  readonly deleted: readonly string[]
  /** Ends the first trials that the cluster has now. */
  readonly endRunningTrials: readonly string[]
}
