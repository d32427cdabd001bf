/** Reads the policy files that a user picks for the review on a broker. */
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
    if (!isRead || /(?:^|\/)\./.test(path)) continue
    const bytes = await file.arrayBuffer()
    try {
      files.push({ path, text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes) })
    } catch {
      throw new ApiError(0, `${path} is not UTF-8 text. Save it as UTF-8.`)
    }
  }
  if (files.length === 0) throw new ApiError(0, 'The directory has no YAML or JSON file. Unpack an archive first.')
  return { directory: directory || emptyDirectory.directory, files }
}
