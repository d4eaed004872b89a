# The instruction of the message that cancels a warning to the public. Messages are in English and the local language.
warning-cancelled = This warning no longer applies.
# The area of a warning for a town that has no title.
warning-whole-city = Whole city
