/** The kustomization of a folder of policies, which exists only if an overlay lists that folder. */

import { existsSync, readdirSync } from 'node:fs'
import { parseGeneratedKustomization, printKustomization } from '#policies/files/kustomization-text'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { basename, dirname, extname, join, listRecursively } from '#system/paths'
import { isDirectory, isFile, tryReadFile } from '../../optional-files'
import { isWithin, realPathOf } from '../../repository/boundary'
import { type GroupedRepository, slotsIn } from '../group-pieces'

export const kustomizationName = 'kustomization.yaml'

/** Returns the kustomizations that are missing, by path. Until they exist, the overlays that list their folders do not render. */
export function missingKustomizationsOf({ entryPoints, directory }: GroupedRepository): PolicyFiles {
  const folders = entryPoints
    .filter(({ isSelected }) => isSelected)
    .flatMap(slotsIn)
    .flatMap((slot) => (slot.kind === 'kustomization' && !isWithin(directory, slot.directory) ? slot.files : []))
    .filter((path) => isWithin(directory, path) && !isFile(path) && extname(path) === '')
  return new Map(folders.map((folder) => [join(folder, kustomizationName), printKustomization(manifestsIn(folder))]))
}

/** Returns the new text of each generated kustomization whose list differs from its folder, as after a merge. */
export function outdatedKustomizationsIn(directory: string): PolicyFiles {
  const names = isDirectory(directory) ? listRecursively(directory) : []
  const paths = names
    .filter((name) => basename(name) === kustomizationName && !/(?:^|\/)\./.test(name))
    .map((name) => join(directory, name))
    .filter((path) => isWithin(realPathOf(directory), realPathOf(path)))
  return new Map(
    paths.flatMap((path) => {
      const text = tryReadFile(path) ?? ''
      const listed = parseGeneratedKustomization(text)
      if (listed === undefined) return []
      const wanted = printKustomization(manifestsIn(dirname(path)))
      return printKustomization(listed) === wanted && !text.includes('<<<<<<<') ? [] : [[path, wanted] as const]
    }),
  )
}

function manifestsIn(folder: string): readonly string[] {
  const names = existsSync(folder) ? readdirSync(folder) : []
  return names.filter((name) => /^[^.].*\.ya?ml$/.test(name) && name !== kustomizationName)
}

export const chartTemplatePath = 'templates/portolan-policies.yaml'

/** The template with which a chart deploys the folders of a directory inside it. */
export function printChartTemplate(directory: string): string {
  const pattern = JSON.stringify(join(directory, '*/*.yaml'))
  return `{{- range $path, $_ := .Files.Glob ${pattern} }}\n---\n{{ $.Files.Get $path }}\n{{- end }}\n`
}
