// Why the API has refused a call: by its `ErrorReason`, or else by its status code.
import { both } from "./both.js";

const unknownOutcome = both(
  "No answer came in time. Check whether the change was made before you try again.",
  "Der kom ikke svar i tide. Kontrollér, om ændringen er gennemført, før du prøver igen.",
);

export const refusals = {
  byReason: {
    OUTCOME_UNKNOWN: unknownOutcome,
    BROKEN_CONTRACT: both("Kvarter has a defect. Check whether the change was made.", "Der er en fejl i Kvarter. Kontrollér, om ændringen er gennemført."),
    DEFECT: both("Kvarter has a defect. Nothing was changed.", "Der er en fejl i Kvarter. Intet er ændret."),
    OVERLOADED: both("The cluster is too busy. Try again shortly.", "Klyngen er overbelastet. Prøv igen om lidt."),
    DISK_FULL: both("A disk of the cluster is nearly full, so nothing was stored.", "En af klyngens diske er næsten fuld, så intet blev gemt."),
    VERSION_CONFLICT: both("Somebody has changed this in the meantime. Check it, and try again.", "Andre har ændret det i mellemtiden. Kontrollér det, og prøv igen."),
    LIMIT: both("This would exceed a limit.", "Det ville overskride en grænse."),
    HELD: both("A setting with a higher priority is in force.", "En indstilling med højere prioritet gælder."),
    KIND_IN_USE: both("There are still devices of this kind.", "Der findes stadig enheder af denne type."),
    GONE: both("These data are no longer kept.", "Disse data gemmes ikke længere."),
  },
  byCode: {
    invalid_argument: both("A value was refused as invalid.", "En værdi blev afvist som ugyldig."),
    not_found: both("This does not exist, or you may not see it.", "Det findes ikke, eller du har ikke adgang til det."),
    permission_denied: both("You do not have the right to do this.", "Det har du ikke rettigheder til."),
    unauthenticated: both("You are no longer logged in.", "Du er ikke længere logget ind."),
    unavailable: both("The cluster cannot answer now. Try again shortly.", "Klyngen kan ikke svare lige nu. Prøv igen om lidt."),
    resource_exhausted: both("This is too much at once.", "Det er for meget på én gang."),
    deadline_exceeded: both("No answer came in time.", "Der kom ikke svar i tide."),
  },
  other: both("Something went wrong.", "Noget gik galt."),
};
