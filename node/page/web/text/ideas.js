// Texts of citizens' ideas and the rounds of voting.
import { both } from "./both.js";

export const ideas = {
  purpose: both("Moderate, answer, and run a vote", "Gennemse, svar, og hold afstemning"),
  groups: {
    waiting: both("To do", "Venter"),
    work: both("In work", "I gang"),
    all: both("All", "Alle"),
    rounds: both("Rounds", "Runder"),
  },
  search: both("Number, title or text", "Nummer, titel eller tekst"),
  empty: both("No ideas here", "Ingen forslag her"),
  emptyHint: both("What citizens propose on the portal arrives here.", "Her lander det, borgerne foreslår på portalen."),
  tooLong: both("the text is too long; characters to remove:", "teksten er for lang; tegn der skal fjernes:"),
  publish: both("Publish", "Offentliggør"),
  publishHint: both("Remove names and other personal data. This text is public, and stays in the history.", "Fjern navne og andre personoplysninger. Teksten er offentlig og bliver i historikken."),
  answer: both("Answer with a cost", "Svar med en pris"),
  decline: both("Answer that it is not possible", "Svar, at det ikke er muligt"),
  answerHint: both("The answer is public.", "Svaret er offentligt."),
  edit: both("Edit the text", "Ret teksten"),
  reject: both("Reject", "Afvis"),
  rejectHint: both("On the portal, only the author then sees the idea and this answer.", "På portalen ser kun forslagsstilleren derefter forslaget og dette svar."),
  addStep: both("Add a step", "Tilføj et trin"),
  stepHint: both("Steps are public. One with a future date is shown as planned.", "Trin er offentlige. Et trin med en fremtidig dato vises som planlagt."),
  finish: both("Mark as carried out", "Markér som gennemført"),
  add: both("Add", "Tilføj"),
  remove: both("Remove", "Fjern"),
  createRound: both("Create a round", "Opret en runde"),
  change: both("Change", "Ret"),
  endHint: both("Without a time, the vote is open until you close it.", "Uden et tidspunkt er afstemningen åben, til du lukker den."),
  endHasPassed: both("The closing time has passed. Choose a later one.", "Lukketidspunktet er passeret. Vælg et senere."),
  noCandidates: both("Ideas that you have answered with a cost can be added here.", "Forslag, som du har besvaret med en pris, kan tilføjes her."),
  isOn: both("On the ballot", "På stemmesedlen"),
  doesNotFit: both("Above the budget, or another currency", "Over budgettet eller anden valuta"),
  cannotOpen: both("The ballot needs at least one idea, and each must fit the budget.", "Stemmesedlen skal have mindst ét forslag, og hvert skal kunne rummes i budgettet."),
  isOpening: both("The vote opens in a few seconds. If it does not, the system Citizens shows why.", "Afstemningen åbner om få sekunder. Ellers viser systemet Borgere hvorfor."),
  keyState: {
    unescrowed: both(
      "No backup has the key of these ballots, so they are lost if the portal's store is lost. Have the portal started with --vote-escrow.",
      "Ingen sikkerhedskopi har stemmesedlernes nøgle, så de går tabt, hvis portalens lager går tabt. Få portalen startet med --vote-escrow.",
    ),
    missing: both(
      "A portal lacks the key of these ballots, so it takes and counts none. After a restore, run kvarter vote unseal. All portals must have the same --photos.",
      "En portal mangler stemmesedlernes nøgle, så den hverken modtager eller tæller dem. Kør kvarter vote unseal efter en gendannelse. Alle portaler skal have samme --photos.",
    ),
  },
  won: both("Funded", "Valgt"),
  onPortal: both("See it on the portal", "Se den på portalen"),
  open: {
    action: both("Open the vote", "Åbn afstemningen"),
    question: both("Open the vote?", "Vil du åbne afstemningen?"),
    consequence: both(
      "Its ideas, their costs and the budget cannot be changed afterwards. Make the codes first, unless people log in on the portal.",
      "Forslagene, priserne og budgettet kan ikke ændres bagefter. Lav koderne først, medmindre borgerne logger ind på portalen.",
    ),
  },
  close: {
    action: both("Close and count", "Luk, og tæl op"),
    question: both("Close the vote?", "Vil du lukke afstemningen?"),
    consequence: both("Nobody can vote any more, and the portal publishes the result.", "Ingen kan stemme længere, og portalen offentliggør resultatet."),
  },
  cancel: {
    action: both("Call the round off", "Aflys runden"),
    question: both("Call the round off?", "Vil du aflyse runden?"),
    consequence: both(
      "Its votes are not counted, unless you ask for that within 30 days. Its ideas can be in another round.",
      "Stemmerne tælles ikke, medmindre du beder om det inden 30 dage. Forslagene kan komme med i en anden runde.",
    ),
  },
  countableUntil: both((/** @type {string} */ time) => `Its votes can still be counted until ${time}.`, (time) => `Stemmerne kan stadig tælles op indtil ${time}.`),
  countCancelled: {
    action: both("Count it after all", "Tæl den op alligevel"),
    question: both("Count the cancelled round?", "Vil du tælle den aflyste runde op?"),
    consequence: both("The portal publishes the result of the votes that were cast, and the winners are funded.", "Portalen offentliggør resultatet af de afgivne stemmer, og vinderne får pengene."),
  },
};
