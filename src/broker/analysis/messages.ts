/** The messages between the broker and its analysis worker. */
import type { FailureCode } from '#base/failure'
import type { Context } from '#diagnosis/context/context'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { ObjectSnapshot } from '#sources/object-feed'
import type { TaskName } from './tasks'

/** The fields that a request added to the context of the objects. Each node's snapshot stays compressed. */
export type Evidence = {
  readonly fields: Partial<Omit<Context, 'nodes'>>
  readonly nodes?: Omit<NonNullable<Context['nodes']>, 'snapshots'> & {
    readonly packed: ReadonlyMap<string, Uint8Array>
  }
}

export type ToWorker =
  /** Objects that the worker does not have yet, by a number that the broker chooses. */
  | { readonly kind: 'objects'; readonly objects: readonly (readonly [number, RawObject])[] }
  /** Replaces the current objects with those that have these numbers. */
  | ({ readonly kind: 'snapshot'; readonly numbers: readonly number[] } & Omit<ObjectSnapshot['input'], 'objects'> &
      Pick<ObjectSnapshot, 'findings' | 'serverVersion'>)
  | {
      readonly kind: 'task'
      readonly id: number
      readonly name: TaskName
      readonly args: readonly unknown[]
      readonly evidence: Evidence | undefined
    }

export type FromWorker = { readonly id: number } & (
  | { readonly result: unknown }
  /** The message is for a page or a client of the API, so it names no flags. */
  | { readonly failure: { readonly code: FailureCode; readonly message: string; readonly isOfQuery: boolean } }
  | { readonly error: unknown }
)
