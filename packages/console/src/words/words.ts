import { chinese } from './chinese.ts'
import { english, type Words } from './english.ts'
import { languageOf } from './language.ts'

export const language = languageOf(navigator.languages)

export const words: Words = language === 'en' ? english : chinese
