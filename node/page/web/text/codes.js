// Texts of the codes with which citizens vote.
import { both } from "./both.js";

export const codes = {
  title: both("Codes for voters", "Koder til vælgere"),
  turnout: both(
    (/** @type {string} */ codes, /** @type {string} */ ballots) => `Codes: ${codes}. Votes cast: ${ballots}.`,
    (codes, ballots) => `Koder: ${codes}. Afgivne stemmer: ${ballots}.`,
  ),
  none: both(
    "This round has no codes. Nobody can vote, unless the portal has a login for citizens.",
    "Runden har ingen koder. Ingen kan stemme, medmindre portalen har login for borgere.",
  ),
  count: both("Codes in all", "Koder i alt"),
  hint: both(
    (/** @type {string} */ round) =>
      `Give each person one code. Earlier codes are printed again, and nobody can log in instead. To allow both, use \`kvarter vote codes ${round} --voters FILE\`.`,
    (round) =>
      `Giv hver person én kode. Tidligere koder udskrives igen, og ingen kan logge ind i stedet. Brug \`kvarter vote codes ${round} --voters FIL\` for at tillade begge dele.`,
  ),
  save: both("Download codes to print", "Hent koder til udskrift"),
  slip: both(
    (/** @type {string} */ address) => `Vote at ${address} with this code. It works once: keep it to yourself.`,
    (address) => `Stem på ${address} med denne kode. Den virker én gang: Hold den for dig selv.`,
  ),
  hasOtherVoters: both(
    "This round has a list of voters, or people have logged in to it. These codes would give them a second vote.",
    "Runden har en valgliste, eller nogen har logget ind. Disse koder ville give dem en ekstra stemme.",
  ),
  needsHttps: both("The browser makes codes only on a page with HTTPS.", "Browseren laver kun koder på en side med HTTPS."),
  needsRole: both("An operator or an admin can make codes for voters.", "En operatør eller en administrator kan lave koder til vælgere."),
};
