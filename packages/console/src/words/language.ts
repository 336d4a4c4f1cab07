export type Language = 'en' | 'zh-CN'

/** Picks the first supported language. @param wanted language tags in order of preference */
export function languageOf(wanted: readonly string[]): Language {
  const known = wanted.find((tag) => /^(?:en|zh)\b/i.test(tag)) ?? 'en'
  return /^zh/i.test(known) ? 'zh-CN' : 'en'
}
