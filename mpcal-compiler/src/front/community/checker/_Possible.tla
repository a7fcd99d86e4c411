----------------------------- MODULE _Possible ------------------------------
LOCAL INSTANCE TLC
LOCAL INSTANCE TLCExt

\* In a postcondition: the number of witnesses of each entry of _POSSIBLE, by name.
_Counts == TLCGetOrDefault("s:_possible", <<>>)
_PrintCounts == PrintT(_Counts)
=============================================================================
