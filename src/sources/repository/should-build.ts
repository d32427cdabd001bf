/** Tells a kustomization that should build as it is from one that needs something else first. */
import { existsSync } from 'node:fs'
import { dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import type { RepositoryLayout } from './find-units'
import { isAtOrBelow } from './glob'
import { readSmallFile } from './read-kustomizations'
import { type ManifestReader, placeholder, readManifest } from './read-manifest'
import { createSourceIgnore } from './source-ignore'

const templateDirectory = /(?:^|[/_.-])(?:templates?|skeleton|scaffold)(?:\/|$)|\{\{/i

export function isInTemplateDirectory(name: string): boolean {
  return templateDirectory.test(name)
}

/** True if a kustomization that failed is meant to build alone. A template and a set of patches are not. */
export async function shouldBuild(
  file: string,
  renderer: ManifestReader & { readonly layout: RepositoryLayout },
): Promise<boolean> {
  const { layout } = renderer
  const { directory, nameOf, contains } = layout.boundary
  if (isInTemplateDirectory(nameOf(dirname(file)))) return false
  const text = (await readSmallFile(file)) ?? ''
  if (layout.hasInvalidYaml(file)) return !placeholder.test(text)
  if (layout.includesOf(file).length === 0 && /^["']?patches/m.test(text)) return false
  // A script, a submodule or a variable supplies some files.
  const isIgnored = createSourceIgnore(layout.boundary, '.gitignore')
  const modules = pathIn(directory, '.gitmodules')
  const submodules = (contains(modules) && (await readSmallFile(modules))?.match(/(?<=^\s*path = )\S+/gm)) || []
  const isSupplied = (path: string): boolean =>
    isAtOrBelow(submodules, nameOf(path)) ||
    (!existsSync(path) && (placeholder.test(nameOf(path)) || isIgnored(nameOf(path))))
  if ([...layout.includesOf(file), ...layout.dataFilesOf(file)].some(isSupplied)) return false
  for (const path of layout.sourcesOf(file).filter(contains)) {
    const { findings } = await readManifest(path, renderer)
    if (findings.some(({ code }) => code === 'source.unresolved-variable')) return false
  }
  return true
}
