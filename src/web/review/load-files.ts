/** Reads the policy files that a user picks for the review on a broker. */
import { decodeEditable } from '#base/decode-bytes'
import { isMisnamedDecisionsFile, isReviewFile } from '#policies/store/decisions'
import { ApiError } from '../api/client'

export type LoadedFiles = {
  readonly directory: string
  readonly files: readonly { readonly path: string; readonly text: string }[]
}

export const emptyDirectory: LoadedFiles = { directory: 'policies', files: [] }

/** Reads the files of a directory that `policy review` would read. */
export async function readDirectory(picked: readonly File[]): Promise<LoadedFiles> {
  const [directory] = (picked[0]?.webkitRelativePath ?? '').split('/')
  const files: { path: string; text: string }[] = []
  for (const file of picked) {
    const path = file.webkitRelativePath.replace(/^[^/]*\//, '') || file.name
    const isRead =
      /\.(?:ya?ml|json)$/i.test(path) ||
      file.name === 'Kustomization' ||
      isReviewFile(file.name) ||
      isMisnamedDecisionsFile(path)
    // The settings name the label of the teams.
    if (path !== '.portolan.yaml' && (!isRead || /(?:^|\/)\./.test(path))) continue
    files.push({ path, text: decodeEditable(new Uint8Array(await file.arrayBuffer()), path) })
  }
  if (files.length === 0) throw new ApiError(0, 'The directory has no YAML or JSON file. Unpack an archive first.')
  return { directory: directory || emptyDirectory.directory, files }
}
