/** A chart as one release has rendered it, with the means to render it again. */

import type { RawObject } from '#objects/manifests/text/raw-object'

export type RenderedChart = {
  /** Its directory or its archive. */
  readonly path: string
  readonly additions: readonly ChartAddition[]
  readonly release: { readonly name: string; readonly namespace: string | undefined }
  /** As Helm prints them, before any patch. */
  readonly objects: readonly RawObject[]
  /** Set by a kustomization that lists the chart. `field` is null for a file of values. */
  readonly valuesPlace?: { readonly file: string; readonly field: string | null }
  /** Returns the texts of the release's own values, of which the last wins. */
  readonly readValues: () => Promise<readonly string[]>
  /** Renders it with further values, which outrank those. Returns undefined if Helm fails. */
  readonly renderWith: (values: string) => Promise<readonly RawObject[] | undefined>
}

/** A file or directory to add to the copy of a chart. `to` is relative to that copy. */
export type ChartAddition = { readonly to: string } & ({ readonly from: string } | { readonly text: string })
